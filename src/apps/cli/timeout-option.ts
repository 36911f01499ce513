// The option of the commands that survey all nodes.
import { InvalidArgumentError, Option } from 'commander'
import { VIEW_TIMEOUT_MS } from '../../client/routing/connections.ts'

export function timeoutOption(): Option {
  return new Option('--timeout <seconds>', 'report a node that does not respond within this time')
    .argParser(parseSeconds)
    .default(VIEW_TIMEOUT_MS / 1000)
}

function parseSeconds(text: string): number {
  if (!/^\d{1,4}(\.\d+)?$/.test(text) || Number(text) < 1)
    throw new InvalidArgumentError('It must be from 1 to 9999 seconds.')
  return Number(text)
}
