// `millrace perf table`: measures the conditional puts of a table.
import type { Command } from 'commander'
import { integerParser } from '../../../apps/cli/arguments.ts'
import { type CallOptions, measureCalls, withCallOptions } from '../../../apps/cli/perf/calls.ts'
import type { Terminal } from '../../../apps/cli/terminal.ts'

export function addPerfTableCommand(perf: Command, terminal: Terminal): void {
  withCallOptions(perf.command('table').description("Update a table's rows with the Node client."), 64)
    .option('--keys <count>', 'the number of rows, which are updated in turn', integerParser(1, 100_000_000), 1000)
    .action((name: string, options: CallOptions & { readonly keys: number }) =>
      measureCalls(name, options, terminal, {
        latencyOf: 'update',
        async open(log, value) {
          const table = await log.table(name, { partitions: options.partitions })
          return (index) => table.update(`key-${index % options.keys}`, () => value)
        },
      }),
    )
}
