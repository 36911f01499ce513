// The options of the commands that print records.
import { type Command, InvalidArgumentError, Option } from 'commander'
import { type Decode, decoderOf } from '../schema/coding.ts'
import type { RegistryOptions } from '../schema/registry-client.ts'
import type { RecordStreams } from '../terminal.ts'
import { ENCODINGS } from './encodings.ts'
import { type Field, parseOutputFormat, SHOWN_FIELDS } from './output-format.ts'
import type { OutputOptions } from './record-output.ts'

const FIELDS = Object.keys(SHOWN_FIELDS) as Field[]

export interface PrintOptions extends RegistryOptions, OutputOptions {
  readonly decode?: boolean
  readonly logicalTypes?: boolean
}

export function withPrintOptions(command: Command): Command {
  return command
    .option('-s, --show <field,...>', `fields to print before the value: ${FIELDS.join(', ')}`, parseFields)
    .option('--json', 'print each record as a JSON object')
    .addOption(
      new Option('-F, --format <string>', "print each record like kcat or rpk, as in '%t %p %o %k %s\\n'")
        .argParser(parseOutputFormat)
        .conflicts(['json', 'show']),
    )
    .addOption(
      new Option('--encoding <name>', 'print keys and values in this encoding').choices(ENCODINGS).conflicts('json'),
    )
    .option(
      '-d, --decode',
      'print keys and values that have a schema as JSON (default: on a terminal, without --json, --format and --encoding)',
    )
    .option('--no-decode', 'print them as they are stored')
    .addOption(
      new Option(
        '--logical-types',
        "decode, with Avro's dates and times as text and not as numbers (default: on a terminal)",
      ).implies({ decode: true }),
    )
}

/** Resolves to null if keys and values are to be printed as they are stored. */
export async function chosenDecoder(
  options: PrintOptions,
  { isShown }: RecordStreams,
  notify: (line: string) => void,
): Promise<Decode | null> {
  const isForPeople = isShown && !(options.json || options.format || options.encoding)
  const { decode = isForPeople, logicalTypes = isForPeople } = options
  return decode ? decoderOf({ ...options, logicalTypes }, options.decode === true, notify) : null
}

function parseFields(text: string): Field[] {
  return text.split(',').map((name) => {
    const field = FIELDS.find((each) => each === name)
    if (field === undefined) throw new InvalidArgumentError(`'${name}' is not one of ${FIELDS.join(', ')}.`)
    return field
  })
}
