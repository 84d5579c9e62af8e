// Finds web addresses in a text.

/**
 * An address may contain pairs of brackets, but does not end with the punctuation of its sentence. `|` ends it in
 * Slack's `<url|text>`.
 */
const address = /\b(https?:\/\/(?:[^\s<>"|()[\]\p{C}]|\([^\s<>"()\p{C}]*\)|\[[^\s<>"[\]\p{C}]*\])+(?<![.,;:!?'`*]))/iu

/** Texts and addresses in turn, beginning and ending with a text, which may be empty. */
export const splitAtLinks = (text: string): string[] => text.split(address)
