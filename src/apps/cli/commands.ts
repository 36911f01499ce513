// Registers every command except `millrace start`.

import type { Command } from 'commander'
import { addBuildAddonCommand } from './addon/command.ts'
import { addApplyCommand } from './apply/command.ts'
import { addBundleCommand } from './bundle.ts'
import { addClusterCommands } from './cluster/try.ts'
import { addCompletionCommand } from './completion/command.ts'
import { addConfigCommands } from './config.ts'
import { addDiskCommands } from './disk/commands.ts'
import { addDoctorCommand } from './doctor/doctor.ts'
import { addExamples, EXAMPLES } from './examples.ts'
import { addFeatureCommands } from './feature.ts'
import { COMMAND_FEATURES } from './features.ts'
import { addFormatCommand } from './format.ts'
import { addGroupCommands } from './group/commands.ts'
import { addLogCommands } from './offline/commands.ts'
import { addPerfCommands } from './perf/commands.ts'
import { addProfileCommands } from './profile/commands.ts'
import { addConsumeCommand } from './records/consume.ts'
import { addProduceCommand } from './records/produce.ts'
import { addSchemaCommands } from './schema/commands.ts'
import { addAclCommands } from './security/acl.ts'
import { addQuotaCommands } from './security/quota.ts'
import { addTlsCommands } from './security/tls.ts'
import { addUserCommands } from './security/user.ts'
import { addStatusCommand } from './status.ts'
import type { Terminal } from './terminal.ts'
import { addTopicCommands } from './topic/commands.ts'
import { addTransactionCommands } from './transactions/commands.ts'

type AddCommands = (command: Command, terminal: Terminal, program: string) => void

/** The order is that of the help. An entry without a name is added only together with all others. */
const COMMANDS: readonly (readonly [name: string | null, add: AddCommands])[] = [
  // The caller has added this one.
  ['start', () => undefined],
  ['produce', addProduceCommand],
  ['consume', addConsumeCommand],
  ['perf', addPerfCommands],
  ['status', addStatusCommand],
  ['topic', addTopicCommands],
  ['config', addConfigCommands],
  ['apply', addApplyCommand],
  ['group', addGroupCommands],
  ['transaction', addTransactionCommands],
  ['schema', addSchemaCommands],
  [null, addCommandsOfFeatures],
  ['acl', addAclCommands],
  ['user', addUserCommands],
  ['quota', addQuotaCommands],
  ['tls', addTlsCommands],
  ['log', addLogCommands],
  ['format', addFormatCommand],
  ['cluster', addClusterCommands],
  ['disk', addDiskCommands],
  ['feature', addFeatureCommands],
  ['doctor', addDoctorCommand],
  ['bundle', addBundleCommand],
  ['build-addon', addBuildAddonCommand],
  ['profile', addProfileCommands],
  // It offers all commands.
  [null, addCompletionCommand],
]

/**
 * `program` is the path of the command's script, which `cluster try` runs for each node. If `firstWord` names a
 * command, the others are left out, which saves the time to build them.
 */
export function addCommands(command: Command, terminal: Terminal, program: string, firstWord?: string): void {
  const named = COMMANDS.filter(([name]) => name === firstWord)
  for (const [, add] of named.length > 0 ? named : COMMANDS) add(command, terminal, program)
  addExamples(command, Object.assign({}, EXAMPLES, ...COMMAND_FEATURES.map(({ examples }) => examples)))
}

function addCommandsOfFeatures(command: Command, terminal: Terminal): void {
  for (const feature of COMMAND_FEATURES) feature.addCommands?.(command, terminal)
}
