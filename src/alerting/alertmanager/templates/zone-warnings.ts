// Warns about unknown time zones in template calls such as `tz "BST"`. A wrong name would otherwise show only in a
// notification, as a wrong time or a failure. These are only warnings, also in the check commands, because upstream's
// commands accept such templates.
import { unknownZone, zoneNameWarning } from '../../../core/base/time/zone-names.ts'

/** Matches `tz "NAME"`, and captures the name. Within a quoted string of YAML, the quotes have a backslash. */
const tzCall = /\btz +\\?["`]([\w+\-/]+)\\?["`]/g
/** Only this many names are checked, because each is looked up in the machine's files. */
const namesMax = 50

/** One warning for each unknown name. @param file a template file, or a configuration, whose texts are templates. */
export function templateZoneWarnings({ path, text }: Readonly<{ path: string; text: string }>): string[] {
  const names = new Set(text.matchAll(tzCall).map(([, name]) => name!))
  return [...names].slice(0, namesMax).flatMap((name) => {
    const unknown = name === 'Local' ? null : unknownZone(name)
    if (unknown === null) return []
    // `zoneNameWarning` covers names that only the runtime knows, and may take for an unexpected place
    const warning = zoneNameWarning(name) ?? `unknown time zone ${name}, so the template fails: ${unknown.advice}`
    return `${path}: tz: ${warning}`
  })
}
