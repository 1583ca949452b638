/** V8 stores an object with more fields as a hash table. A loop copies such an object faster than a spread. */
export const layoutFieldsMax = 1020
