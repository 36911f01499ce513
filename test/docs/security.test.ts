// Runs the `tls`, `user`, `acl` and `quota` commands of the manual, page by page, as the admin of a secured node.
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { millrace } from '../apps/cli/millrace.ts'
import { type SecuredNode, startSecuredNode } from '../apps/cli/security/secured-node.ts'
import { removeDirectory, temporaryDirectory } from '../kit/directories.ts'
import { PAGES, parseBlocks, runnerOf } from './manual.ts'

const blocks = PAGES.flatMap((page) => parseBlocks(page)).filter(
  (block) => runnerOf(block) === 'test/docs/security.test.ts',
)
const workingDirectory = process.cwd()
const directory = temporaryDirectory('docs')
let node: SecuredNode

beforeAll(async () => {
  node = await startSecuredNode(join(directory, 'node'))
  process.chdir(directory)
  vi.stubEnv('MILLRACE_PROFILE', join(node.dir, 'admin.properties'))
})

afterAll(async () => {
  process.chdir(workingDirectory)
  vi.unstubAllEnvs()
  await node.broker.kill()
  await removeDirectory(directory)
})

test.each([...new Set(blocks.map(({ page }) => page))])('the commands of %s print what it says', async (page) => {
  for (const { lines, output } of blocks.filter((block) => block.page === page)) {
    let printed: string[] = []
    for (const line of lines
      .join('\n')
      .replaceAll(/\\\n +/g, '')
      .split('\n')) {
      printed = await millrace(line.replace(/^millrace | +#.*/g, ''))
      expect(printed, line).toContain('exit 0')
    }
    if (output !== undefined) expect(printed.slice(1).join('\n')).toBe(output)
  }
})
