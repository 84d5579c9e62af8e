// Lets a command that runs as root take on the rights of the service. Root could read more files than the server can.
import { statSync } from 'node:fs'
import { unitProperty } from './service-environment.ts'
import { dataDirectory } from './setup.ts'
import { splitWords } from './systemd-words.ts'

/** Returns the id of the service's user. */
function joinServiceGroups(): number {
  const { uid, gid } = statSync(dataDirectory)
  // Node's type declarations lack this function
  const { initgroups } = process as unknown as { initgroups: (uid: number, gid: number) => void }
  initgroups(uid, gid)
  // After `promhive migrate`, the unit adds the groups of the former Alertmanager
  const unitGroups = splitWords(unitProperty('SupplementaryGroups')).map((group) =>
    /^\d+$/.test(group) ? Number(group) : group,
  )
  process.setgid!(gid)
  process.setgroups!([...process.getgroups!(), ...unitGroups])
  return uid
}

export function becomeServiceUser(): void {
  process.setuid!(joinServiceGroups())
}

/** The process is root again afterwards. */
export async function asServiceUser<T>(work: () => Promise<T>): Promise<T> {
  const root = { uid: process.geteuid!(), gid: process.getgid!(), groups: process.getgroups!() }
  process.seteuid!(joinServiceGroups())
  try {
    return await work()
  } finally {
    process.seteuid!(root.uid)
    process.setgid!(root.gid)
    process.setgroups!(root.groups)
  }
}
