/** Schema of the API for gRPC reflection, read from proto/. This module is imported at the first reflection call. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { MessageTypeDefinition, ServiceDefinition } from '@grpc/proto-loader';
import { loadSync } from '@grpc/proto-loader';
import descriptor from 'protobufjs/ext/descriptor/index.js';
import type { Reflector } from '../rpc/index.js';
import { Code } from '../rpc/index.js';

const FILES = ['etcdserverpb', 'v3lockpb', 'v3electionpb', 'health', 'keelpb', 'reflection'].map(
  (name) => `${name}.proto`,
);
const REFLECTION = 'grpc.reflection.v1.ServerReflection';

/** Parts of a FileDescriptorProto that are read or corrected here. */
interface File {
  name: string;
  package: string;
  dependency: string[];
  messageType: Message[];
  enumType: { name: string }[];
  service: { name: string; method: { name: string; inputType: string; outputType: string }[] }[];
}

interface Message {
  name: string;
  field: { name: string; typeName?: string; jsonName?: string }[];
  nestedType: Message[];
  enumType: { name: string }[];
  options?: { mapEntry?: boolean } | null;
}

interface Request {
  host?: string;
  /** Name of the field that is set. */
  message_request?: string;
  file_by_filename?: string;
  file_containing_symbol?: string;
  all_extension_numbers_of_type?: string;
}

/** @throws Error if proto/ is not beside the code, as in a bundle */
export function loadSchema(): Reflector {
  // The relative path is the same from this file and from the bundled programs.
  const folder = fileURLToPath(new URL('../../../proto', import.meta.url));
  if (!existsSync(join(folder, 'reflection.proto')))
    throw new Error("this build has no proto/; give your client Keel's");
  const definitions = loadSync(FILES, { includeDirs: [folder], keepCase: true, oneofs: true });
  const { fileDescriptorProtos } = definitions[`${REFLECTION}Request`] as MessageTypeDefinition<object, object>;
  const schema = new Schema(fileDescriptorProtos);
  const method = (definitions[REFLECTION] as ServiceDefinition).ServerReflectionInfo!;
  return (bytes) => {
    const request = method.requestDeserialize(bytes) as Request;
    return method.responseSerialize({
      valid_host: request.host,
      original_request: request,
      ...schema.respond(request),
    });
  };
}

/**
 * Descriptors as protoc writes them. Strict clients refuse the descriptors of proto-loader, which lack imports and JSON names, have
 * relative type names, and name map entries differently.
 */
class Schema {
  readonly #files: File[];
  /** File of each message, enum, service and method, by full name. */
  readonly #symbols = new Map<string, File>();
  readonly #encoded = new Map<string, Uint8Array>();

  constructor(descriptors: readonly Buffer[]) {
    const { FileDescriptorProto } = descriptor;
    this.#files = descriptors.map((bytes) => FileDescriptorProto.decode(bytes) as unknown as File);
    for (const file of this.#files) {
      this.#declare(file, file.package, file.messageType, file.enumType);
      for (const { name, method } of file.service) {
        for (const symbol of [name, ...method.map((one) => `${name}.${one.name}`)])
          this.#symbols.set(`${file.package}.${symbol}`, file);
      }
    }
    for (const file of this.#files) {
      this.#link(file, file.package, file.messageType);
      for (const { inputType, outputType } of file.service.flatMap(({ method }) => method))
        for (const type of [inputType, outputType]) this.#resolve(file, file.package, type);
      this.#encoded.set(file.name, FileDescriptorProto.encode(file).finish());
    }
  }

  respond(request: Request): object {
    const symbol = request.file_containing_symbol ?? request.all_extension_numbers_of_type;
    const file =
      symbol === undefined
        ? this.#files.find(({ name }) => name === request.file_by_filename)
        : this.#symbols.get(symbol);
    switch (request.message_request) {
      case undefined:
        return { error_response: { error_code: Code.INVALID_ARGUMENT, error_message: 'the request asks for nothing' } };
      case 'list_services': {
        const names = this.#files.flatMap((one) => one.service.map(({ name }) => `${one.package}.${name}`));
        return { list_services_response: { service: names.map((name) => ({ name })) } };
      }
      case 'all_extension_numbers_of_type':
        if (file === undefined) break;
        return { all_extension_numbers_response: { base_type_name: symbol } };
      default: {
        if (file === undefined) break;
        const names = new Set([file.name]);
        for (const name of names)
          for (const imported of this.#files.find((one) => one.name === name)!.dependency) names.add(imported);
        return { file_descriptor_response: { file_descriptor_proto: [...names].map((one) => this.#encoded.get(one)) } };
      }
    }
    return { error_response: { error_code: Code.NOT_FOUND, error_message: 'no such file, symbol or extension' } };
  }

  #declare(file: File, scope: string, messages: Message[], enums: { name: string }[]): void {
    for (const { name } of [...messages, ...enums]) this.#symbols.set(`${scope}.${name}`, file);
    for (const { name, field, nestedType, enumType } of messages) {
      for (const entry of nestedType.filter(({ options }) => options?.mapEntry)) {
        field.find(({ typeName }) => typeName === entry.name)!.typeName += 'Entry';
        entry.name += 'Entry';
      }
      this.#declare(file, `${scope}.${name}`, nestedType, enumType);
    }
  }

  #link(file: File, scope: string, messages: Message[]): void {
    for (const { name, field, nestedType } of messages) {
      for (const one of field) {
        one.jsonName = one.name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
        if (one.typeName) one.typeName = this.#resolve(file, `${scope}.${name}`, one.typeName);
      }
      this.#link(file, `${scope}.${name}`, nestedType);
    }
  }

  /** Finds a type from the innermost scope outwards, and imports its file. @returns its absolute name */
  #resolve(file: File, scope: string, type: string): string {
    const parts = type.startsWith('.') ? [] : scope.split('.');
    for (let depth = parts.length; depth >= 0; depth--) {
      const name = [...parts.slice(0, depth), type.replace(/^\./, '')].join('.');
      const home = this.#symbols.get(name);
      if (home === undefined) continue;
      if (home !== file && !file.dependency.includes(home.name)) file.dependency = [...file.dependency, home.name];
      return `.${name}`;
    }
    throw new Error(`proto/ has no type ${type} for ${scope}`);
  }
}
