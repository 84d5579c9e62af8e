// Splits a configuration, as the server prints it, at its sections, jobs and receivers.

export type ConfigPart = Readonly<{ title: string; isSection: boolean; text: string }>

/** A part starts at a top-level key (first group), or at a list item that begins with `name` or `job_name` (second). */
const partStart = /^(?:(\w+):|(?: {2})?- (?:job_)?name: (.*))/gm

const unquote = (text: string): string => text.replace(/^(["'])(.*)\1$/, '$2')

/** The texts of the parts add up to `yaml`. What precedes the first section has no title. */
export function configParts(yaml: string): readonly ConfigPart[] {
  const starts = [...yaml.matchAll(partStart)]
  const parts = starts.map(({ 1: section, 2: name, index }, i) => ({
    title: section ?? unquote(name!),
    isSection: section !== undefined,
    text: yaml.slice(index, starts[i + 1]?.index),
  }))
  const preamble = yaml.slice(0, starts[0]?.index)
  return preamble === '' ? parts : [{ title: '', isSection: false, text: preamble }, ...parts]
}
