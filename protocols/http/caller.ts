// The rights that an access file grants.

/** `admin` includes the others. */
export const rights = ['read', 'write', 'silence', 'admin'] as const
export type Right = (typeof rights)[number]
