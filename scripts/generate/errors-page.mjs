/** Makes the page of errors from the table of statuses. */
import { code, importBuilt, page, table } from './pages.mjs';

export async function errorsPage() {
  const errors = await importBuilt('src/store/rpc/errors.ts');
  const names = new Map(Object.entries(errors.Code).map(([name, number]) => [number, name]));
  const row = ([subject, status]) => [
    subject,
    `${status.code} ${names.get(status.code)}`,
    code(status.message) || "the error's own",
  ];
  const member = Object.entries(errors.SERVER_STATUS).map(([name, status]) => [code(name), status]);
  const request = [
    ['the metadata `client-api-version` is not UTF-8', errors.RPC_STATUS.invalidClientApiVersion],
    ['an unknown health service', errors.RPC_STATUS.unknownHealthService],
    ['no message', errors.NO_MESSAGE],
    ['an invalid message', errors.undecodable('unexpected EOF')],
    ['an invalid message in a stream', errors.undecodableInStream('unexpected EOF')],
    ['a message above `--max-request-bytes` + 512 KiB', errors.messageTooLarge(2_200_010, 2_097_152)],
    ['an unknown service', errors.unknownPath('/a.B/C', () => false)],
    ['an unknown method', errors.unknownPath('/etcdserverpb.KV/Nope', () => true)],
  ];
  return page('errors', {
    member: table(['error of a member (`ServerError.code`)', 'gRPC status', 'text'], member.map(row)),
    request: table(['request', 'gRPC status', 'text'], request.map(row)),
  });
}
