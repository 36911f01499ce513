// Builds the error with which a mirror command gives up when it has several reasons, such as one for each partition.
// The command prints each reason on a line of its own, and exits with 1. This file is pure.

import { shownText } from '../../../apps/cli/table.ts'
import { InputError } from '../../../apps/cli/terminal.ts'

/** A mirror can have thousands of partitions. The number was chosen so that the first line stays on the screen. */
const SHOWN_LINES_MAX = 20

export function refusal(lines: readonly string[]): InputError {
  const shownLines = lines.slice(0, SHOWN_LINES_MAX)
  const omittedCount = lines.length - SHOWN_LINES_MAX
  if (omittedCount > 0) shownLines.push(`and ${omittedCount} more`)

  // The lines may have names from the source, so their control characters are escaped. The code that prints an error
  // puts the prefix only before its first line.
  return new InputError(shownLines.map(shownText).join('\nmillrace: '))
}
