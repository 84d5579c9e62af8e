/**
 * The header that Promhive's own pages send with their requests.
 * It identifies them behind a reverse proxy that rewrites Host, and spares them the browser's dialog for a password.
 * A page of another origin cannot send it, because browsers first ask for permission in a CORS preflight request.
 */
export const ownPageHeader = 'x-promhive-page'
