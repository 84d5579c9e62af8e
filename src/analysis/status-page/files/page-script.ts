// The script of the status page. It marks the page as expired when its time has passed, and fetches the newest one.
// It is a text, because it must reach browsers exactly as the page's content security policy has hashed it.

export const pageScript = `
const root = document.documentElement
// The web server's clock is more reliable than the visitor's
let clockOffsetMs = 0

function showAge() {
  root.className = Date.now() + clockOffsetMs > Number(root.dataset.expires) ? 'is-expired' : 'is-current'
}

// Changes only what differs, so that the focus, a selection and an open list stay
function adopt(node, next) {
  if (node.isEqualNode(next)) return
  const isAlike = node.nodeType === 1 && node.nodeName === next.nodeName
  if (!isAlike || node.childNodes.length !== next.childNodes.length) return node.replaceWith(next.cloneNode(true))
  for (const name of node.getAttributeNames())
    if (name !== 'open' && !next.hasAttribute(name)) node.removeAttribute(name)
  for (const { name, value } of next.attributes) node.setAttribute(name, value)
  Array.from(node.childNodes).forEach((child, index) => adopt(child, next.childNodes[index]))
}

async function refresh() {
  showAge()
  if (document.hidden) return
  try {
    const response = await fetch(location.href, { cache: 'no-cache', signal: AbortSignal.timeout(20000) })
    const serverMs = Date.parse(response.headers.get('date')) + 1000 * Number(response.headers.get('age'))
    if (serverMs) clockOffsetMs = serverMs - Date.now()

    const next = new DOMParser().parseFromString(await response.text(), 'text/html')
    const { expires } = next.documentElement.dataset
    if (response.ok && expires) {
      const policyOf = (page) => page.querySelector('meta[http-equiv]').content
      if (policyOf(next) !== policyOf(document)) return location.reload()
      adopt(document.body, next.body)
      document.title = next.title
      root.dataset.expires = expires
    }
  } catch {
    // The page expires unless a later attempt succeeds
  }
  showAge()
}

showAge()
setInterval(showAge, 5000)
setInterval(refresh, 30000)
addEventListener('pageshow', refresh)
document.addEventListener('visibilitychange', refresh)
`

/** A badge that expires while it is open loads the newest one, if there is any. */
export const badgeScript = `
const badge = document.documentElement
const remainingMs = badge.dataset.expires - Date.now()
function show(id) {
  const shown = badge.getElementById(id)
  badge.querySelector('g[id]:not([display])').remove()
  badge.querySelector('title').textContent = shown.dataset.title
  shown.removeAttribute('display')
  badge.querySelector('#corners rect').setAttribute('width', shown.getBBox().width)
}
if (remainingMs > 0) show('current')
async function expire() {
  show('expired')
  const response = remainingMs > 0 ? await fetch(location.href, { cache: 'no-cache' }).catch(() => null) : null
  if (response?.ok) location.reload()
}
setTimeout(expire, Math.max(0, remainingMs))
`
