/** Reads a stream to its end. Throws, and ends the stream, as soon as it has more than `bytesMax`. */
export async function boundedBytes(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  bytesMax: number,
): Promise<Buffer> {
  const taken: Uint8Array[] = []
  let length = 0
  for await (const chunk of chunks) {
    length += chunk.length
    if (length > bytesMax) throw new Error(`it has more than ${bytesMax} bytes`)
    taken.push(chunk)
  }
  return Buffer.concat(taken)
}
