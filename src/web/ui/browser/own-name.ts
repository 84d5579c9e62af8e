// The name under which this user's silences, acknowledgements and marks are recorded.
import { caller } from '../server/caller.ts'
import { remember, remembered } from './remembered.ts'

/** That of the signed-in user. On a server without logins, the name that was last typed here, or ''. */
export const ownName = (): string => (caller === null ? (remembered('author') ?? '') : caller.name || 'anonymous')

export const rememberOwnName = (name: string): void => remember('author', name.trim())
