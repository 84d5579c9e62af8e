// Reads the file of a dashboard that the user has chosen.

const mebibyte = 2 ** 20
/** The server's limit. It is checked here too, because a huge file would freeze the page before it is sent. */
const bytesMax = 4 * mebibyte

/** The first two bytes of UTF-16 are its byte order mark. */
function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le'
  if (first === 0xfe && second === 0xff) return 'utf-16be'
  return 'utf-8'
}

/**
 * Accepts UTF-8, and UTF-16 with a byte order mark, which PowerShell writes. Throws an Error that names the file and
 * the cause.
 */
export async function fileText(file: File): Promise<string> {
  if (file.size > bytesMax)
    throw new Error(`cannot import ${file.name}: a dashboard may have ${bytesMax / mebibyte} MiB`)
  if (file.size === 0) throw new Error(`cannot import ${file.name}: it is empty`)

  const bytes = new Uint8Array(await file.arrayBuffer())
  const encoding = encodingOf(bytes)
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new Error(`cannot import ${file.name}: save it as UTF-8`, { cause })
  }
}
