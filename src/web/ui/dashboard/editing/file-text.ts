// Reads the file of a dashboard that the user has chosen.

/** The server's limit. It is checked here too, because a huge file would freeze the page before it is sent. */
const bytesMax = 4 * 2 ** 20

/**
 * Accepts UTF-8, and UTF-16 with a byte order mark, which PowerShell writes. Throws an Error that names the file and
 * the cause.
 */
export async function fileText(file: File): Promise<string> {
  if (file.size > bytesMax)
    throw new Error(`cannot import ${file.name}: a dashboard may have ${bytesMax / 2 ** 20} MiB`)
  if (file.size === 0) throw new Error(`cannot import ${file.name}: it is empty`)
  const bytes = new Uint8Array(await file.arrayBuffer())
  // The first two bytes are the byte order mark, if there is one
  const encoding = { '255,254': 'utf-16le', '254,255': 'utf-16be' }[bytes.subarray(0, 2).join()] ?? 'utf-8'
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch (cause) {
    throw new Error(`cannot import ${file.name}: save it as UTF-8`, { cause })
  }
}
