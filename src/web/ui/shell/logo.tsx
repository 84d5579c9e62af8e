// Promhive's mark: a cell of a honeycomb with a graph. icons/favicon.svg has the same shapes.

export const Logo = () => (
  <svg width="26" height="26" viewBox="0 0 32 32" aria-hidden="true" stroke-linecap="round" stroke-linejoin="round">
    <path d="M16 3l11.3 6.5v13L16 29 4.7 22.5v-13z" fill="#f6b73c" stroke="#f6b73c" stroke-width="5" />
    <path d="M7 17h4l3-7 4 12 3-7h4" fill="none" stroke="#241a04" stroke-width="2.6" />
  </svg>
)
