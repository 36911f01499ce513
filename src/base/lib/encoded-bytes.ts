// Reads hex and base64 that a person has given. `Buffer.from` would skip what it does not understand. Pure.

/** Returns null unless the text is hex. */
export function hexBytes(text: string): Buffer | null {
  return orNull(() => Uint8Array.fromHex(text))
}

/** Returns null unless the text is base64. Its padding may be missing, unless the options are strict. */
export function base64Bytes(text: string, options?: Parameters<typeof Uint8Array.fromBase64>[1]): Buffer | null {
  // The decoder skips blanks, and would join two words.
  return /\s/.test(text) ? null : orNull(() => Uint8Array.fromBase64(text, options))
}

function orNull(decode: () => Uint8Array): Buffer | null {
  try {
    return Buffer.from(decode())
  } catch {
    return null
  }
}
