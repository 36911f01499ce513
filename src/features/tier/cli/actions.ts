// Exports the function behind each subcommand of `millrace tier` and `millrace state`. commands.ts loads this file with
// `import()` when one of them runs. So the other commands of `millrace` do not load this code. The actions that open
// the store load the native add-on when they run.

export { listFolders } from './list.ts'
export { removeFolder } from './remove.ts'
export { repairFolders } from './repair.ts'
export { restoreFromStore } from './restore.ts'
export { resumeRetentionAfterRestore } from './resume.ts'
export { exportState, importState, listStates } from './state.ts'
export { verifyFolders } from './verify.ts'
