// Who is signed in. The server writes this into the page if it has an access file, and checks every request itself.
import type { CallerData, Right } from '../../protocols/http/caller.ts'

/** Null if the server has no access file. */
export const caller = JSON.parse(globalThis.document?.documentElement.dataset['caller'] ?? 'null') as CallerData | null

export const may = (right: Right): boolean => caller?.rights.includes(right) ?? true

/** Whether the caller sees only the data of some tenants. */
export const isTenant = caller !== null && caller.tenants !== null
