// Tries, saves, changes, removes and lists the targets in a directory that `promhive init` wrote. The commands and the
// server's API both use these functions, which take and return plain data.
export type { FilesContext, TargetContext } from './context.ts'
export { findConflict } from './trials/conflicts.ts'
export { crontabLine } from './crontab.ts'
export { listTargets, type ListedTarget } from './listing.ts'
export { tryReplacements } from './replacements.ts'
export { hostOf } from './machines.ts'
export type { SetupChange } from './planned-edits.ts'
export { removeTarget } from './removal.ts'
export type { TargetKind, TargetRequest } from './request.ts'
export { changeTargets, saveTarget, type SavedTarget } from './saving.ts'
export { tryTarget, type Trial } from './trial.ts'
