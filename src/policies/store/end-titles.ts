/** The titles of the ends of a connection that are no workload, address or name. */

export const theApiServer = 'the API server'
export const theNodes = 'the nodes'
export const anyClient = 'any client'
export const publicClients = 'public clients'
export const internetTitle = 'the internet'
export const everyPod = 'every pod'
export const dnsTitle = 'cluster DNS'
