// Reads the variables of the container image, for tests that run its programs without a container engine.
import { readFileSync } from 'node:fs'

export function imageVariables(): Record<string, string> {
  const dockerfile = readFileSync(new URL('../../examples/container/Dockerfile', import.meta.url), 'utf8')
  const [, assignments] = /^ENV (.*)$/m.exec(dockerfile.replaceAll('\\\n', ''))!
  return Object.fromEntries(Array.from(assignments!.matchAll(/(\w+)=(\S+)/g), ([, name, value]) => [name!, value!]))
}
