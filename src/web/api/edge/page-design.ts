// The logo and the colours of the web application, for the pages that the server writes itself. The values are those of
// src/web/ui/design/tokens.css and src/web/ui/icons/favicon.svg: these pages load no other files.
import { createHash } from 'node:crypto'

export const logoHtml =
  '<svg width="28" height="28" viewBox="0 0 32 32" aria-hidden="true" stroke-linecap="round" stroke-linejoin="round">' +
  '<path d="M16 3l11.3 6.5v13L16 29 4.7 22.5v-13z" fill="#f6b73c" stroke="#f6b73c" stroke-width="5"/>' +
  '<path d="M7 17h4l3-7 4 12 3-7h4" fill="none" stroke="#241a04" stroke-width="2.6"/></svg>'

export const baseStyle = `:root{color-scheme:light dark;--ground:light-dark(#f7f6f3,#121110);--raised:light-dark(#fff,#1b1a18);
--ink:light-dark(#1f1c17,#edeae4);--quiet:light-dark(#635d53,#aca69b);--main:light-dark(#1c5bb8,#8fb8f7);
--rule:light-dark(#e7e4de,#2e2c29);--line:light-dark(#d6d2ca,#413e39);--honey:#f6b73c;--on-honey:#241a04;
--bad:light-dark(#b8261c,#ff968c);--bad-ground:light-dark(#fdeeec,#35201d)}
*{box-sizing:border-box}:focus-visible{outline:2px solid var(--main);outline-offset:1px}
body{margin:0;padding:1rem;background:var(--ground);color:var(--ink);font:14px/1.5 system-ui,sans-serif}
h1{display:flex;align-items:center;gap:.625rem;margin:0 0 1rem;font-size:1.375rem;font-weight:600;letter-spacing:-.02em}`

/** The entry of a content security policy that allows this inline script or style. */
export const policyHash = (text: string): string => `'sha256-${createHash('sha256').update(text).digest('base64')}'`
