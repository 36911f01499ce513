// Checks a JSON Schema against the meta-schema of its draft. No client's schema is ever compiled to code.
import type { Ajv } from 'ajv'
import { library, once } from '../format/libraries.ts'
import { invalid } from '../format/schema.ts'

/** The last one also stands for drafts 4 and 6, and for a schema that names none. */
const DRAFTS = Object.entries({ '2020-12': 'ajv/dist/2020.js', '2019-09': 'ajv/dist/2019.js', '': 'ajv' }).map(
  ([name, module]) => {
    const load = library<typeof Ajv>(module)
    const validator = once(() => {
      const ajv = new (load())({ logger: false })
      return ajv.getSchema(ajv.defaultMeta() as string)!
    })
    return { name, load, validator }
  },
)

export function loadMetaSchemas(): void {
  for (const { load } of DRAFTS) load()
}

export function checkAgainstMetaSchema(text: string): void {
  // Draft 4 has flags where the later ones have numbers.
  const isFlag = (key: string, value: unknown) => /^exclusiveM(in|ax)imum$/.test(key) && typeof value === 'boolean'
  const json = JSON.parse(text, (key, value) => (isFlag(key, value) ? undefined : value))
  const draft = typeof json?.$schema === 'string' ? json.$schema : ''
  const validate = DRAFTS.find(({ name }) => draft.includes(name))!.validator()
  if (validate(json)) return
  const { instancePath, message, params } = validate.errors![0]!
  invalid(`#${instancePath} ${message}${params.allowedValues ? `: ${params.allowedValues.join(', ')}` : ''}`)
}
