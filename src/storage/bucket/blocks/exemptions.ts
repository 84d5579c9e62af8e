// The hints in a block's meta.json that exempt it from deletions (../deletions.ts). Other programs ignore hints that
// they do not know.
//
// A deletion is a delete_series request that is stored in the bucket, and that hides samples from all readers. Samples
// that were written after it must stay visible, so their block is exempt.

/** A closed range of time in which the deletion with this id does not apply. */
export type Exemption = Readonly<{ id: string; startMs: number; endMs: number }>

const hintName = 'promhive-after-deletion'

export function printExemption({ id, startMs, endMs }: Exemption): string {
  return `${hintName} ${id} ${startMs} ${endMs}`
}

export function parseExemptions(hints: readonly string[]): Exemption[] {
  return hints.flatMap((hint) => {
    const [name, id = '', start, end] = hint.split(' ')
    return name === hintName ? [{ id, startMs: Number(start), endMs: Number(end) }] : []
  })
}
