// A client of the schema registry. What the registry acknowledges, it must have afterwards.
import { send } from '../../kit/http.ts'
import type { Random } from '../../kit/random.ts'
import { oddJson, oddText } from './odd-values.ts'

const REQUESTS = 25
/** A request's head has 16 KB at most. */
const SUBJECT_LENGTH_MAX = 1500

function nested(depth: number): object {
  return depth === 0 ? {} : { a: nested(depth - 1) }
}

export async function useRegistry(
  port: number,
  authorization: string,
  random: Random,
  onFault: (description: string) => void,
): Promise<void> {
  const ask = (method: string, path: string, body?: unknown) =>
    send(port, path, {
      method,
      headers: { authorization, 'content-type': 'application/json' },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    })
  const odd = (body: object) => (random.chance(2) ? body : oddJson(body, random))
  const extras = () => ({
    properties: { owner: 'a' },
    tags: {},
    more: nested(random.oneOf([0, 0, 28, 29, 30, 500])),
  })

  for (let i = 0; i < REQUESTS; i++) {
    const name = random.chance(5) ? oddText(random).slice(0, SUBJECT_LENGTH_MAX) : `shared-${random.below(3)}-value`
    const subject = encodeURIComponent(name)
    const schema = JSON.stringify({ type: 'record', name: 'A', doc: `${random.below(9)}`, fields: [] })
    const offer = { schema, references: [], metadata: extras(), ...(random.chance(4) && { id: 5, version: 5 }) }
    const [method, path, body] = random.oneOf<[string, string, unknown?]>([
      ['POST', `/subjects/${subject}/versions`, odd(offer)],
      ['POST', `/subjects/${subject}/versions`, odd(offer)],
      ['PUT', `/config/${subject}`, odd({ compatibility: 'NONE', alias: '', defaultMetadata: extras() })],
      ['PUT', `/mode/${subject}?force=true`, odd({ mode: random.oneOf(['IMPORT', 'READWRITE']) })],
      ['DELETE', `/subjects/${subject}?permanent=${random.chance(2)}`],
      ['DELETE', `/config/${subject}`],
    ])
    const { status, text } = await ask(method, path, body)
    if (status !== 200 || method !== 'POST') continue
    const found = await ask('GET', `/schemas/ids/${JSON.parse(text).id}?subject=${subject}`)
    if (found.status === 404) onFault(`the registry lacks a schema that it has acknowledged: ${found.text}`)
  }
}
