// Turns the work of a subcommand of `millrace tier` or `millrace state` into the result that the command prints. Every
// subcommand runs inside `withReport`, on the command's main thread, and adds lines to a report as it goes.
//
// A restore may fail after it has changed a great deal. So an error does not discard the report: the operator sees what
// was done, and then the error. With `--json` the output is then `null`, and only the warnings and errors are shown.

import type { Result } from '../../../apps/cli/remote.ts'
import { shownText } from '../../../apps/cli/table.ts'
import { InputError } from '../../../apps/cli/terminal.ts'
import type { Report } from '../../../services/transfer/report.ts'

/**
 * `action` resolves to the value that `--json` prints. If it rejects, its error joins the report and that value is
 * null. If the report then has nothing but errors, they are thrown as one `InputError`, and nothing goes to stdout.
 */
export async function withReport(action: (report: Report) => Promise<unknown>): Promise<Result> {
  const report: Report = { done: [], warnings: [], errors: [] }

  let json: unknown = null
  try {
    json = await action(report)
  } catch (error) {
    report.errors.push((error as Error).message)
    const hasOnlyErrors = report.done.length === 0 && report.warnings.length === 0
    // Nothing escapes the message of a thrown error later, so its control characters are escaped here. It keeps its
    // line breaks, because a settings file with several faults gets a line for each.
    if (hasOnlyErrors) throw new InputError(report.errors.join('; ').split('\n').map(shownText).join('\n'))
  }

  // The lines have names from the store and the cluster, so their control characters must not reach the terminal.
  return {
    json,
    text: report.done.map(shownText).join('\n'),
    warnings: report.warnings.map(shownText),
    errors: report.errors.map(shownText),
  }
}
