// Cases that every quorum must get right, as texts: transcripts/*.txt. After a change of behaviour:
// `npx vitest run -u`, and read.
import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { Stage } from './stage.ts'

const directory = fileURLToPath(new URL('transcripts', import.meta.url))

test.each(readdirSync(directory))('%s', async (name) => {
  const path = `${directory}/${name}`
  await expect(Stage.play(readFileSync(path, 'utf8'))).toMatchFileSnapshot(path)
})
