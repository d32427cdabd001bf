/** Portolan's version. A test compares it with package.json. */
export const version = '0.15.0'
