// Exports the function behind each subcommand of `millrace tier` and `millrace state`. commands.ts loads this file with
// `import()` when one of them runs. The code behind it needs the native add-on, and the other commands of `millrace`
// must work without that.

export { listFolders } from './list.ts'
export { removeFolder } from './remove.ts'
export { repairFolders } from './repair.ts'
export { restoreFromStore } from './restore.ts'
export { resumeCleanup } from './resume.ts'
export { exportState, importState, listStates } from './state.ts'
export { verifyFolders } from './verify.ts'
