// Encodes one API's responses on the control thread, and counts their errors. On a shard `Output` does both.
import type { ErrorCounts } from '../../base/observe/error-counts.ts'
import { Writer } from '../../base/wire/writer.ts'

export class ResponseWriter extends Writer {
  readonly #errors: ErrorCounts
  readonly #apiKey: number

  constructor(errors: ErrorCounts, apiKey: number) {
    super()
    this.#errors = errors
    this.#apiKey = apiKey
  }

  override noteError(code: number): void {
    this.#errors.add(this.#apiKey, code)
  }
}
