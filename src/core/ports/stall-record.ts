// The JSON file that a stuck process leaves for its next start (node/stalls/stall-report.ts).

/**
 * `thread` is `main`, or the name of a worker. It made no progress for `timeoutMs`. `lastWork` names what it had begun
 * last, such as a request; null if that is unknown.
 */
export type StallRecord = Readonly<{ atMs: number; thread: string; timeoutMs: number; lastWork: string | null }>

export const stallRecordPath = (dataDirectory: string): string => `${dataDirectory}/stall.json`
