// Converts the Markdown in a dashboard's file to HTML. The result is not trusted: it must be sanitized.
import { Marked } from 'marked'

const attribute = (text: string): string => `"${text.replaceAll('"', '&quot;')}"`

const marked = new Marked({
  renderer: {
    // The default renderer would percent-encode the address, and so break variables such as `${__url_time_range}`
    link({ href, tokens }) {
      return `<a href=${attribute(href)}>${this.parser.parseInline(tokens)}</a>`
    },
    image: ({ text }) => `<img alt=${attribute(text)}>`,
    checkbox: ({ checked }) => (checked ? '[x] ' : '[ ] '),
  },
})

/** Null if the text is nested too deeply for the parser. */
export function htmlOf(markdown: string): string | null {
  try {
    return marked.parse(markdown, { async: false })
  } catch {
    return null
  }
}
