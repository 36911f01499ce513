// Sends requests to a schema registry, and makes small schemas. Scripts use this file too, so it does not import
// vitest.
import { type RequestOptions, send } from '../../kit/http.ts'

export const millracePackage: typeof import('../../../src/index.ts') = await import(
  new URL('../../../dist/esm/index.js', import.meta.url).href
)

export function record(fields: readonly object[], name = 'Order'): string {
  return JSON.stringify({ type: 'record', name, fields })
}

/** Any two of these schemas are distinct, and compatible. */
export function numbered(n: number): string {
  return record([{ name: `f${n}`, type: 'int', default: 0 }])
}

export function basic(user: string, password: string): Record<string, string> {
  return { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` }
}

export class Rest {
  readonly port: number
  readonly #options: RequestOptions

  constructor(url: string | null | undefined, options: RequestOptions = {}) {
    const { port, hostname } = new URL(url!)
    this.port = Number(port)
    this.#options = { host: hostname, ...options }
  }

  /** Resolves to the body, also that of an error. */
  async call(line: string, body?: object) {
    const [method, path] = line.split(' ') as [string, string]
    const { status, text } = await send(this.port, path, {
      ...this.#options,
      method,
      ...(body && { body: JSON.stringify(body) }),
    })
    const result = JSON.parse(text)
    if (!`${result.error_code ?? 200}`.startsWith(`${status}`))
      throw new Error(`${line}: status ${status} with ${text}`)
    return result
  }

  async codeOf(line: string, body?: object): Promise<number> {
    return (await this.call(line, body)).error_code ?? 200
  }

  register(subject: string, schema: string, more: object = {}) {
    return this.call(`POST /subjects/${encodeURIComponent(subject)}/versions`, { schema, ...more })
  }
}
