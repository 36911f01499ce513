// Chromium, driven by playwright-core. That package is installed into the cache, so the types of what is used are
// declared here.
import { writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { npmPackages } from '../../../scripts/clients/lib/node-programs.ts'
import { shellWord } from '../../../src/base/lib/shell-word.ts'
import { cached } from '../../kit/cache.ts'
import { requirePrograms } from '../lib/verify.ts'

const VERSION = '1.66.1'

interface Finder {
  locator(selector: string, options?: { hasText: string }): Locator
  getByText(text: string | RegExp, options?: { exact: boolean }): Locator
  getByRole(role: string, options?: { name: string; exact?: boolean }): Locator
  getByLabel(label: string): Locator
}

interface Locator extends Finder {
  first(): Locator
  filter(options: { hasText: string }): Locator
  all(): Promise<Locator[]>
  waitFor(options?: { state?: 'detached'; timeout?: number }): Promise<void>
  click(): Promise<void>
  press(key: string): Promise<void>
  fill(text: string): Promise<void>
  selectOption(value: string): Promise<unknown>
  isVisible(): Promise<boolean>
  textContent(): Promise<string>
  allTextContents(): Promise<string[]>
}

export interface Page extends Finder {
  readonly keyboard: { press(key: string): Promise<void>; type(text: string): Promise<void> }
  setViewportSize(size: { width: number; height: number }): Promise<void>
  emulateMedia(options: { colorScheme: string }): Promise<void>
  goto(url: string): Promise<unknown>
  evaluate(expression: string): Promise<unknown>
  waitForResponse(url: RegExp): Promise<unknown>
  waitForEvent(event: 'download'): Promise<{ path(): Promise<string> }>
  screenshot(options: { path: string }): Promise<unknown>
  close(): Promise<void>
  on(event: 'console', listener: (message: { type(): string; text(): string }) => void): void
  on(event: 'dialog', listener: (dialog: { message(): string; dismiss(): void }) => void): void
  on(event: 'pageerror', listener: (error: Error) => void): void
  on(event: 'request', listener: () => void): void
}

export interface PageOptions {
  readonly viewport: { width: number; height: number }
  readonly colorScheme?: string
  readonly ignoreHTTPSErrors?: boolean
  readonly timezoneId?: string
}

export interface Browser {
  newPage(options?: PageOptions): Promise<Page>
  close(): Promise<void>
}

/** The variable `CHROMIUM` names the program if it is not Debian's. */
export function startBrowser(): Promise<Browser> {
  const executablePath = process.env.CHROMIUM ?? '/usr/bin/chromium'
  requirePrograms(executablePath)
  const packages = npmPackages(`playwright-core-${VERSION}`, { 'playwright-core': VERSION })
  const { chromium } = createRequire(join(packages, 'package.json'))('playwright-core')
  // Chromium's sandbox does not work as root in a container, and it shows only pages that this script serves.
  // An operator's browser does not run on the brokers' cores, so here it gets only what they leave.
  const nice = join(
    cached('nice-chromium', () => undefined),
    'chromium',
  )
  writeFileSync(nice, `#!/bin/sh\nexec nice -n 19 ${shellWord(executablePath)} "$@"\n`, { mode: 0o755 })
  return chromium.launch({ executablePath: nice, args: ['--no-sandbox', '--disable-gpu'] })
}
