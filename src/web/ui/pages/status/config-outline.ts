// Splits a configuration, as the server prints it, at its sections, jobs and receivers.

export type ConfigPart = Readonly<{ title: string; isSection: boolean; text: string }>

/** The texts of the parts add up to `yaml`. What precedes the first section has no title. */
export function configParts(yaml: string): readonly ConfigPart[] {
  // A part starts at a top-level key, or at a list item that begins with `name` or `job_name`
  const starts = [...yaml.matchAll(/^(?:(\w+):|(?: {2})?- (?:job_)?name: (.*))/gm)]
  const parts = starts.map(({ 1: section, 2: name, index }, i) => ({
    title: section ?? name!.replace(/^(["'])(.*)\1$/, '$2'),
    isSection: section !== undefined,
    text: yaml.slice(index, starts[i + 1]?.index),
  }))
  const preamble = yaml.slice(0, starts[0]?.index)
  return preamble === '' ? parts : [{ title: '', isSection: false, text: preamble }, ...parts]
}
