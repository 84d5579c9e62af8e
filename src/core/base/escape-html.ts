const replacements: Readonly<Record<string, string>> = {
  '\0': '\ufffd',
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
}

/** Escapes text for HTML, including attributes, as Go's templates do. */
export function escapeHtml(text: string): string {
  return text.replace(/[\0"'&<>]/g, (char) => replacements[char]!)
}
