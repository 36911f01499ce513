// Counts keys. A key whose count is 0 is absent.

export class Tally extends Map<string, number> {
  add(key: string, by: number): void {
    const sum = (this.get(key) ?? 0) + by
    if (sum === 0) this.delete(key)
    else this.set(key, sum)
  }
}
