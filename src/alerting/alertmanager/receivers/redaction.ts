// Removes the secrets of a receiver's URL from errors and responses, before they reach the log, the API or a record.
// Services quote a URL whole, in parts, escaped or decoded, so its single tokens are removed too: the runs of letters,
// digits, `_` and `-`, which no encoding changes.

const redacted = '<redacted>'
/** Also matches text that is no valid URL, such as a mistyped one from a file. */
const urlParts = /^(?:[^:/?#]*:\/\/)?(?:(?<login>[^/?#]*)@)?[^/?#]*(?<path>[^?#]*)(?<query>[^#]*)/
/** Shorter tokens cannot be secrets, and would match by chance. */
const tokenPattern = /[\w-]{5,}/g
const percentEscape = /%[\da-f]{2}/gi
const parameterName = /[?&][^=&]*=/g
/** Words of a path, such as `webhooks`. They also occur in the error codes by which integrations judge a response. */
const plainWord = /^[a-z_-]{1,19}$/

/** Returns a function that removes the secrets of this URL from a text. */
export function redactorFor(url: string): (text: string) => string {
  const secrets = secretsOf(url)
  return (text) => secrets.reduce((result, secret) => result.replaceAll(secret, redacted), text)
}

/** The longest come first, so that no rest of them remains. */
function secretsOf(url: string): string[] {
  // The URL is sent in its normal form, but errors may quote it as it was written
  const forms = [url, URL.parse(url)?.href ?? url]
  const secrets = forms.flatMap((form) => {
    const { login = '', path = '', query = '' } = urlParts.exec(form)!.groups!
    const pathTokens = tokensOf(path).filter((token) => !plainWord.test(token))
    const values = query.replace(parameterName, ' ')
    return [form, path + query, path, query, ...pathTokens, ...tokensOf(values), ...tokensOf(login)]
  })
  // A path that is only `/` is no secret
  return [...new Set(secrets)].filter(({ length }) => length > 1).sort((a, b) => b.length - a.length)
}

const tokensOf = (text: string): string[] => text.replace(percentEscape, ' ').match(tokenPattern) ?? []
