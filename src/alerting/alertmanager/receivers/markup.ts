// Keeps labels and annotations from becoming the markup of a chat service. Their values often come from outside.
// This applies to the texts that Promhive writes: default templates and the plain form. In users' own templates, markup
// may be intended.
//
// The plain form is the message without templates that replaces one which a service has refused.

export type Markup = Readonly<{
  /**
   * Keeps a label value from mentioning a whole channel, or from hiding a link behind a text. The result looks
   * unchanged, even in a title where the service reads no markup.
   */
  label: (text: string) => string
  /** Makes the service show a text as it is. */
  escape: (text: string) => string
  /**
   * Whether default templates escape all labels and annotations. Those of Alertmanager do not, because people format
   * their annotations.
   */
  escapesDefaults?: true
}>

export const unchanged = (text: string): string => text

/** Invisible. It interrupts markup for which a service has no escape sequence. */
const zeroWidthSpace = '\u200b'

/** The `<` of Slack's `<!channel>` and the like. */
const slackMention = /<(?=!(?:channel|here|everyone|all|group|subteam)\b)/u
/**
 * The `@` of `@all` (Mattermost, Rocket.Chat), `@everyone` (Discord), `<@all>` (Webex) and the like, unless it is part
 * of a longer word. `\p{L}` is a letter, and `\p{N}` a digit.
 */
const atMention = /(?<![\p{L}\p{N}])@(?=(?:channel|here|everyone|all)(?![\p{L}\p{N}]))/u
const channelMention = new RegExp(`${slackMention.source}|${atMention.source}`, 'giu')

export const withoutMentions = (text: string): string => text.replace(channelMention, `$&${zeroWidthSpace}`)

/** Interrupts `[text](URL)`, and `<URL|text>`, which Mattermost and Rocket.Chat have adopted from Slack. */
export const withoutNamedLinks = (text: string): string =>
  text.replace(/\](?=\()|<(?=[^\s<>|]+\|)/g, `$&${zeroWidthSpace}`)

/**
 * Returns a function that replaces the matches of `special`, except inside URLs, which must keep working.
 * @param special must have no capturing group
 */
function outsideUrls(special: RegExp, replace: (character: string) => string): (text: string) => string {
  const pattern = new RegExp(`(https?://[^\\s<>[\\]]+)|${special.source}`, 'giu')
  return (text) => text.replace(pattern, (found, url: string | undefined) => url ?? replace(found))
}

/** The characters that format text. An underscore within a word, as in `node_exporter`, is no markup. */
const emphasis = /[*~`]|(?<![\p{L}\p{N}])_|_(?![\p{L}\p{N}])/u
const interruptEmphasis = outsideUrls(emphasis, (character) => zeroWidthSpace + character + zeroWidthSpace)

/** A backslash, the brackets of a link, or a `<` that may begin a tag. */
const otherMarkdown = /[\\[\]]|<(?=\S)/u
const anyMarkdown = new RegExp(`${emphasis.source}|${otherMarkdown.source}`, 'u')
const escapeMarkdown = outsideUrls(anyMarkdown, (character) => `\\${character}`)

export const noMarkup: Markup = { label: unchanged, escape: unchanged }

export const markdown: Markup = {
  label: (text) => withoutNamedLinks(withoutMentions(text)),
  escape: (text) => escapeMarkdown(withoutMentions(text)),
}

const escapeSlack = (text: string): string =>
  withoutMentions(text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;'))

export const slackMarkup: Markup = { label: escapeSlack, escape: escapeSlack }

/** Escapes `[`, `{` and `!`, which begin links, mentions, macros and images in Jira's wiki markup. */
function escapeWiki(text: string): string {
  // A backslash of the text directly before one of them would undo the escape, so it is separated first
  const separated = text.replace(/\\(?=[[{!])/g, `$&${zeroWidthSpace}`)
  return separated.replace(/[[{!]/g, '\\$&')
}

/** Only for descriptions, before version 3 of Jira's API. */
export const jiraWikiMarkup: Markup = { label: escapeWiki, escape: escapeWiki }

/** `<users/all>` is a mention, and `<URL|text>` a link. */
const withoutTags = (text: string): string => text.replace(/<(?=[a-z])/gi, `<${zeroWidthSpace}`)

export const googleChatMarkup: Markup = {
  label: withoutTags,
  escape: (text) => interruptEmphasis(withoutTags(text)),
  escapesDefaults: true,
}
