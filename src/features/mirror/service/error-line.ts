// Shortens an error to one line, for the log and for the problems that `millrace mirror status` shows. The shards and
// the mirror's thread both use it. Pure.

/** A message can contain text from the source, so it is bounded. The bound was chosen to fit any ordinary message. */
const LINE_CHARACTERS_MAX = 1000

/** An error from several brokers has a line for each of them. The first one stands for the others. */
export function firstLineOf(error: unknown): string {
  const message = `${(error as Error).message}`
  return message.split('\n')[0]!.slice(0, LINE_CHARACTERS_MAX)
}
