// All soaks by name.
import { checkSoaks } from './checks.ts'
import { discoverySoaks } from './discoveries.ts'
import { loginSoaks } from './logins.ts'
import { receiverSoaks } from './receivers.ts'
import type { Soak } from './site.ts'

const byArea = { check: checkSoaks, receiver: receiverSoaks, login: loginSoaks, discovery: discoverySoaks }

export const soaks: ReadonlyMap<string, Soak> = new Map(
  Object.entries(byArea).flatMap(([area, all]) => Object.entries(all).map(([name, soak]) => [`${area} ${name}`, soak])),
)
