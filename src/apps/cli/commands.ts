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

/** `program` is the path of the command's script, which `cluster try` runs for each node. */
export function addCommands(command: Command, terminal: Terminal, program: string): void {
  addProduceCommand(command, terminal)
  addConsumeCommand(command, terminal)
  addPerfCommands(command, terminal)
  addStatusCommand(command, terminal)
  addTopicCommands(command, terminal)
  addConfigCommands(command, terminal)
  addApplyCommand(command, terminal)
  addGroupCommands(command, terminal)
  addTransactionCommands(command, terminal)
  addSchemaCommands(command, terminal)
  for (const feature of COMMAND_FEATURES) feature.addCommands?.(command, terminal)
  addAclCommands(command, terminal)
  addUserCommands(command, terminal)
  addQuotaCommands(command, terminal)
  addTlsCommands(command, terminal)
  addLogCommands(command, terminal)
  addFormatCommand(command, terminal)
  addClusterCommands(command, terminal, program)
  addDiskCommands(command, terminal)
  addFeatureCommands(command, terminal)
  addDoctorCommand(command, terminal)
  addBundleCommand(command, terminal)
  addBuildAddonCommand(command, terminal)
  addProfileCommands(command, terminal)
  addCompletionCommand(command, terminal)
  addExamples(command, Object.assign({}, EXAMPLES, ...COMMAND_FEATURES.map(({ examples }) => examples)))
}
