// The style sheet of the status page.
import { currentMs } from '../public-status.ts'

export const pageStyle = `
:root {
  --page: #f6f7f9; --card: #fff; --line: #e3e6eb; --ink: #171b22; --muted: #59626f;
  --up: #2fa871; --up-ink: #13734a; --up-wash: #e9f7f0;
  --partial: #eb9a2b; --partial-ink: #955300; --partial-wash: #fdf3e3;
  --down: #dc4444; --down-ink: #b62424; --down-wash: #fdeded;
  --planned: #4d88e8; --planned-ink: #215ab8; --planned-wash: #ebf2fe;
  --unknown: #dadee5; --unknown-ink: #59626f; --unknown-wash: #eceef2;
}
@media screen and (prefers-color-scheme: dark) {
  :root {
    --page: #0f1216; --card: #171b21; --line: #282e37; --ink: #eceff3; --muted: #9ba5b3;
    --up: #2f9e6d; --up-ink: #5fd19c; --up-wash: #12261e;
    --partial: #e5a03c; --partial-ink: #f2b863; --partial-wash: #2b2112;
    --down: #ec5f5f; --down-ink: #ff9191; --down-wash: #2e1719;
    --planned: #5a93ee; --planned-ink: #8fb8fa; --planned-wash: #152136;
    --unknown: #2f3640; --unknown-ink: #a6afbc; --unknown-wash: #1d2229;
  }
}
.up { --fill: var(--up); --tone: var(--up-ink); --wash: var(--up-wash) }
.partial, .note { --fill: var(--partial); --tone: var(--partial-ink); --wash: var(--partial-wash) }
.down { --fill: var(--down); --tone: var(--down-ink); --wash: var(--down-wash) }
.maintenance { --fill: var(--planned); --tone: var(--planned-ink); --wash: var(--planned-wash) }
.unknown { --fill: var(--unknown); --tone: var(--unknown-ink); --wash: var(--unknown-wash) }

* { box-sizing: border-box; margin: 0; padding: 0 }
html { background: var(--page); color: var(--ink); -webkit-text-size-adjust: 100% }
body {
  --inset: clamp(1rem, 4vw, 1.5rem);
  max-width: 51rem; margin: auto; padding: clamp(1.5rem, 6vw, 4rem) var(--inset) 2.5rem;
  font: 1rem/1.5 system-ui, -apple-system, 'Segoe UI', Roboto, 'Helvetica Neue', Arial, sans-serif;
  overflow-wrap: anywhere;
}
a { color: inherit }
ul, ol { list-style: none }
:focus-visible { outline: 2px solid var(--planned-ink); outline-offset: 3px; border-radius: 2px }
svg { flex: none; width: 1.125rem; height: 1.125rem }
circle { fill: color-mix(in srgb, var(--tone) 60%, var(--fill)) }
path { fill: none; stroke: var(--card); stroke-width: 2.4; stroke-linecap: round; stroke-linejoin: round }

header { margin-bottom: clamp(1.25rem, 4vw, 2rem) }
h1, h1 a { display: flex; align-items: center; gap: .75rem; text-decoration: none }
h1 { font-size: 1.375rem; font-weight: 650; letter-spacing: -.015em }
h1 img { height: 2.25rem; max-width: 45vw; object-fit: contain }
h2, h3 { font-size: 1rem; font-weight: 600 }
section { margin-top: 2.25rem }
section > h2 { display: flex; align-items: baseline; justify-content: space-between; gap: 1rem; margin-bottom: .75rem }
section > h2 span { color: var(--muted); font-size: .8125rem; font-weight: 400 }
.card { border: 1px solid var(--line); border-radius: .875rem; background: var(--card) }
.rows > li, article.card { padding: 1.25rem var(--inset) }
.rows > li + li { border-top: 1px solid var(--line) }
.detail, .legend, details, footer, noscript p { color: var(--muted); font-size: .8125rem }
.detail b { color: var(--ink); font-weight: 600 }
.text { white-space: pre-line }
noscript p { margin: .5rem var(--inset) 0 }

.banner {
  display: flex; align-items: center; gap: 1rem; padding: var(--inset); border-radius: .875rem;
  background: var(--wash); border: 1px solid color-mix(in srgb, var(--tone) 22%, transparent);
}
.banner svg { width: 2.25rem; height: 2.25rem }
.banner h2 { font-size: clamp(1.125rem, 4vw, 1.375rem); line-height: 1.3; letter-spacing: -.015em }
.banner p { margin-top: .125rem; color: var(--muted); font-size: .875rem }

article { margin-top: 1rem }
article h2 { margin-bottom: .625rem }
.kind {
  display: inline-block; margin-right: .25rem; padding: .125rem .625rem; border-radius: 1rem;
  background: var(--wash); color: var(--tone); font-size: .8125rem; vertical-align: .05em;
}
.updates li + li { margin-top: .875rem }
.updates li + li .text { color: var(--muted) }
.rows .text { font-size: .9375rem }
.rows .updates { margin-top: .75rem; padding-left: 1rem; border-left: 2px solid var(--line) }

.service { display: flex; align-items: start; justify-content: space-between; gap: 1rem }
.service .aging { flex: none; justify-items: end }
.state { display: flex; align-items: center; gap: .4rem; color: var(--tone); font: 500 .875rem/1.5rem system-ui }
.bars { display: flex; align-items: center; gap: 2px; height: 2.25rem; margin: .5rem 0 }
i { background: var(--fill); border-radius: 2px; print-color-adjust: exact; forced-color-adjust: none }
.bars i { flex: 1; height: 1.75rem }
.bars .partial, .bars .down { height: 100% }
.bars .patchy { opacity: .55 }
.bars i:hover { opacity: .7 }
/* Gaps between bars this thin would flicker */
@media (max-width: 36rem) {
  .bars { gap: 0; height: 1.625rem }
  .bars i { height: 1.125rem; border-radius: 0 }
  .bars .partial, .bars .down { border-radius: 1px }
  .bars :first-child { border-radius: 3px 0 0 3px }
  .bars :last-child { border-radius: 0 3px 3px 0 }
}
summary { width: fit-content; padding: .125rem 0; cursor: pointer }
dl { display: grid; grid-template-columns: max-content 1fr; gap: .25rem 1rem; margin-top: .375rem }
dt { color: var(--ink) }
.legend { display: flex; flex-wrap: wrap; justify-content: center; gap: .25rem 1.125rem; margin-top: .875rem }
.legend i { display: inline-block; width: .625rem; height: .625rem; margin-right: .375rem }
footer { display: flex; flex-wrap: wrap; justify-content: space-between; gap: .5rem; margin-top: 3rem }
footer a { padding: .5rem 0; text-underline-offset: .2em }
footer a + a { margin-left: 1.25rem }

/* Without the script, the page cannot know its age. But it can expire some time after it was loaded */
.aging { display: grid }
.aging > div { display: grid; grid-area: 1 / 1 }
.current { animation: hide 1s ${currentMs / 1000}s forwards }
.expired { visibility: hidden; animation: show 1s ${currentMs / 1000}s forwards }
.bars { animation: fade 1s ${currentMs / 1000}s forwards }
@keyframes fade { to { filter: grayscale(1) opacity(.45) } }
@keyframes hide { from, to { visibility: hidden } }
@keyframes show { from, to { visibility: visible } }
.is-current .current, .is-expired .expired { visibility: visible; animation: none }
.is-current .expired, .is-expired .current { display: none }
.is-current .bars { animation: none }
.is-expired .bars, .unknown > .bars { filter: grayscale(1) opacity(.45) }
`
