// Reads the directives that are written in a unit and its drop-ins. `systemctl show` cannot tell them from defaults.
// Source: systemd.syntax(7).

/** The values of each directive, in the order of their lines. Specifiers such as %n are not expanded. */
export type Directives = ReadonlyMap<string, readonly string[]>

/** An empty value clears the earlier values of a directive, except for these dependency directives. */
const dependencyDirective = /^(After|Before|OnFailure|Requires|RequiresMountsFor|Wants)$/

export function parseUnitFile(text: string): Directives {
  const withoutComments = text.replace(/^[ \t]*[#;].*\n?/gm, '')
  // A backslash at the end of a line continues it
  const lines = withoutComments.replace(/\\\r?\n/g, ' ').split('\n')

  const directives = new Map<string, readonly string[]>()
  for (const line of lines) {
    const [, name, value = ''] = /^([\w-]+)\s*=\s*(.*)$/.exec(line.trim()) ?? []
    if (name === undefined) continue
    const earlierValues = directives.get(name) ?? []
    if (value !== '') directives.set(name, [...earlierValues, value])
    else if (!dependencyDirective.test(name)) directives.set(name, [])
  }
  return directives
}
