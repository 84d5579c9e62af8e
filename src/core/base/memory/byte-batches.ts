/**
 * Groups parts into batches, in order. Each batch but the last has at least `bytesMin`. `parts` is read lazily, one
 * batch at a time.
 */
export function* byteBatches(parts: Iterable<Uint8Array>, bytesMin: number): Generator<Uint8Array[]> {
  const batch: Uint8Array[] = []
  let bytes = 0
  for (const part of parts) {
    batch.push(part)
    bytes += part.length
    if (bytes < bytesMin) continue
    yield batch.splice(0)
    bytes = 0
  }
  if (batch.length > 0) yield batch
}
