/**
 * The header that Promhive's own pages send with requests that change something.
 * It identifies them behind a reverse proxy that rewrites Host.
 * A page of another origin cannot send it, because browsers first ask for permission in a CORS preflight request.
 */
export const ownPageHeader = 'x-promhive-page'
