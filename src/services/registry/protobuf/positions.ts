// A record names its message by positions, and clients disagree on whether the entry of a map has one. Pure.
//
// A descriptor has every entry as a nested message. Java counts the `message` blocks of the text, so it counts only an
// entry that is written out. Invariant: an entry that comes before a nested message is served as it was sent, written
// out or as `map<…>`.
import { type File, type Message, messagesOf } from './descriptors.ts'

export function isEntry(message: Message): boolean {
  return message.options?.mapEntry === true
}

/** Returns the entries on which the position of another message depends. */
export function leadingEntries(file: File): Message[] {
  return messagesOf(file).flatMap(({ message: { nestedType } }) =>
    nestedType.slice(0, nestedType.findLastIndex((each) => !isEntry(each)) + 1).filter(isEntry),
  )
}

/** Says where the written-out entries stand among the blocks of the text. It is empty without any. */
export function shiftsOf(file: File, writtenOut: ReadonlySet<Message>): string {
  return messagesOf(file)
    .filter(({ message }) => !isEntry(message))
    .flatMap(({ message }, parent) =>
      message.nestedType
        .filter((each) => writtenOut.has(each) || !isEntry(each))
        .flatMap((each, i) => (isEntry(each) ? `${parent}.${i}` : [])),
    )
    .join()
}

export function withLast(messages: readonly Message[], last: ReadonlySet<Message>): Message[] {
  return messages.toSorted((a, b) => Number(last.has(a)) - Number(last.has(b)))
}
