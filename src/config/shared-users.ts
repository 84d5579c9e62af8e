// The rules by which the nodes of a hive merge what `promhive user` has changed (protocols/bus/shared-changes.ts).
//
// Users are merged one by one, so commands for different users never conflict. A removal outweighs every change that
// did not know of it, whatever the clocks say. Otherwise the later password and the later role win.
import type { SharedUser } from '../../protocols/bus/shared-changes.ts'

export type UserCommand =
  | Readonly<{ kind: 'add'; name: string; hash: string; isSecret: boolean; role: string }>
  | Readonly<{ kind: 'password'; name: string; hash: string; isSecret: boolean }>
  | Readonly<{ kind: 'role'; name: string; role: string }>
  | Readonly<{ kind: 'remove'; name: string }>

const unchangedUser = (name: string): SharedUser => ({ name, removed: 0, added: 0, password: null, role: null })

export const userNamed = (users: readonly SharedUser[], name: string): SharedUser =>
  users.find((user) => user.name === name) ?? unchangedUser(name)

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b)

export function withUserCommand(users: readonly SharedUser[], command: UserCommand, nowMs: number): SharedUser[] {
  const known = userNamed(users, command.name)
  const lastVersion = Math.max(known.removed, known.added, known.password?.version ?? 0, known.role?.version ?? 0)
  const version = Math.max(nowMs, lastVersion + 1)
  const changed: SharedUser = {
    name: command.name,
    removed: command.kind === 'remove' ? version : known.removed,
    added: command.kind === 'add' ? version : 0,
    password: 'hash' in command ? { version, hash: command.hash, isSecret: command.isSecret } : null,
    role: 'role' in command ? { version, name: command.role } : null,
  }
  return mergeUsers(users, [changed])
}

/** Sorted by name, so that equal records have equal digests. */
export function mergeUsers(local: readonly SharedUser[], remote: readonly SharedUser[]): SharedUser[] {
  const names = new Set([...local, ...remote].map(({ name }) => name))
  return [...names].sort().map((name) => mergeUser(userNamed(local, name), userNamed(remote, name)))
}

function mergeUser(a: SharedUser, b: SharedUser): SharedUser {
  if (a.removed !== b.removed) return a.removed > b.removed ? a : b
  return {
    ...a,
    added: Math.max(a.added, b.added),
    password: later(a.password, b.password),
    role: later(a.role, b.role),
  }
}

/** With equal versions, the contents decide, so that all nodes choose the same. */
function later<T extends Readonly<{ version: number }>>(a: T | null, b: T | null): T | null {
  if (a === null || b === null) return a ?? b
  if (a.version !== b.version) return a.version > b.version ? a : b
  return JSON.stringify(a) > JSON.stringify(b) ? a : b
}

/** The users of `remote` of whom `local` lacks a change. */
export const missingUsers = (local: readonly SharedUser[], remote: readonly SharedUser[]): SharedUser[] =>
  remote.filter((user) => {
    const known = userNamed(local, user.name)
    return !isSame(mergeUser(known, user), known)
  })

/** Whether a node that has merged `user` has another password or role for them all the same. */
export function hasOvertakenUser(local: readonly SharedUser[], user: SharedUser): boolean {
  const { password, role } = userNamed(local, user.name)
  return !isSame([password, role], [user.password, user.role])
}

/** What a node has to do for a user. With `isRemoved`, the rest applies after the removal. */
export type UserEdits = Readonly<{ isRemoved: boolean; isAdded: boolean }> & Pick<SharedUser, 'password' | 'role'>

export function editsOfUser(local: readonly SharedUser[], user: SharedUser): UserEdits {
  const known = userNamed(local, user.name)
  const merged = mergeUser(known, user)
  const isRemoved = merged.removed > known.removed
  const before = isRemoved ? unchangedUser(user.name) : known
  return {
    isRemoved,
    isAdded: merged.added > before.added,
    password: isSame(merged.password, before.password) ? null : merged.password,
    role: isSame(merged.role, before.role) ? null : merged.role,
  }
}

/**
 * Divides a user's changes into those that a node can apply alone, so that a role that it refuses holds back neither a
 * removal nor a new password. A new user gets password and role together.
 */
export function stepsOfUser(local: readonly SharedUser[], user: SharedUser): SharedUser[] {
  const removal = { ...unchangedUser(user.name), removed: user.removed }
  if (editsOfUser(local, user).isAdded) return [removal, user]
  return [removal, { ...removal, password: user.password }, { ...removal, role: user.role }]
}
