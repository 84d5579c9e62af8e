// The script of the page with all groups.
//
// It runs the buttons that delete one group of pushed metrics, or all of them. `ownPageHeader` proves to the server's
// check against CSRF that the request comes from its own page.
import { ownPageHeader } from '../../../../protocols/http/own-page.ts'

export const groupsScript = [
  "const groups = [...document.querySelectorAll('button[data-path]')]",
  'const remove = async (buttons, question) => {',
  '  if (!confirm(question)) return',
  '  for (const { dataset } of buttons) {',
  `    const answer = await window.fetch(dataset.path, { method: 'DELETE', headers: { '${ownPageHeader}': '1' } })`,
  '    if (answer.ok) continue',
  '    alert(await answer.text())',
  '    break',
  '  }',
  '  location.reload()',
  '}',
  "for (const group of groups) group.onclick = () => remove([group], 'Delete this group and all its metrics?')",
  "const all = document.querySelector('button[data-all]')",
  'if (all) all.onclick = () => remove(groups, `Delete all ${groups.length} groups and their metrics?`)',
].join('\n')
