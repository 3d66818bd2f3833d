import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { BrowserContext, BrowserContextOptions, Page } from 'playwright-core';
import { chromium } from 'playwright-core';
import { findProgram } from '../programs/binaries.js';
import { PATIENCE_MS } from '../time/until.js';

/** Keeps it from looking for updates and other services. */
const QUIET = [
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

export interface Look {
  readonly width?: number;
  readonly height?: number;
  readonly colorScheme?: 'light' | 'dark';
}

/** Browser with a profile of its own. Errors of its pages are collected. */
export class Browser {
  readonly errors: string[] = [];
  readonly #context: BrowserContext;
  readonly #profile: string;

  private constructor(context: BrowserContext, profile: string) {
    context.setDefaultTimeout(PATIENCE_MS);
    this.#context = context;
    this.#profile = profile;
  }

  /** @param clientCertificates what it shows to servers that ask for a certificate */
  static async start(clientCertificates: BrowserContextOptions['clientCertificates'] = []): Promise<Browser> {
    const profile = mkdtempSync(join(tmpdir(), 'keel-browser-'));
    // The API server's certificate is signed by its own CA.
    const options = {
      executablePath: findProgram('chromium') as string,
      args: QUIET,
      headless: true,
      ignoreHTTPSErrors: true,
      clientCertificates,
    };
    return new Browser(await chromium.launchPersistentContext(profile, options), profile);
  }

  async open(url: string, { width = 1280, height = 800, colorScheme = 'light' }: Look = {}): Promise<Page> {
    const page = await this.#context.newPage();
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    page.on('pageerror', (err) => this.errors.push(err.message));
    await page.goto(url);
    return page;
  }

  async close(): Promise<void> {
    await this.#context.close();
    rmSync(this.#profile, { recursive: true, force: true });
  }
}
