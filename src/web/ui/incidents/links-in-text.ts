// Finds web addresses in a text.

/** Excludes `|`, which ends the address in Slack's `<url|text>`. `\p{C}` are control and other invisible characters. */
const plainCharacter = /[^\s<>"|()[\]\p{C}]/u.source
const inParentheses = /\([^\s<>"()\p{C}]*\)/u.source
const inBrackets = /\[[^\s<>"[\]\p{C}]*\]/u.source
const notAfterPunctuation = /(?<![.,;:!?'`*])/u.source

/** An address may contain pairs of brackets, but does not end with the punctuation of its sentence. */
const address = new RegExp(
  `\\b(https?://(?:${plainCharacter}|${inParentheses}|${inBrackets})+${notAfterPunctuation})`,
  'iu',
)

/** Texts and addresses in turn, beginning and ending with a text, which may be empty. */
export const splitAtLinks = (text: string): string[] => text.split(address)
