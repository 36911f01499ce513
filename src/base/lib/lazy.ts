// A value that is built at its first use.

export class Lazy<Value> {
  /** Null before the first `get`. */
  built: Value | null = null
  readonly #build: () => Value
  readonly #onBuilt: (value: Value) => void

  constructor(build: () => Value, onBuilt: (value: Value) => void) {
    this.#build = build
    this.#onBuilt = onBuilt
  }

  readonly get = (): Value => {
    if (this.built === null) {
      this.built = this.#build()
      this.#onBuilt(this.built)
    }
    return this.built
  }
}
