/** Starts transactions on a browser database. Safari closes connections in the background, so it connects again. */
export function database(name: string, stores: string[]) {
  let opened: Promise<IDBDatabase> | undefined;
  const open = () => {
    const request = indexedDB.open(name, 1);
    request.onupgradeneeded = () => {
      for (const store of stores) request.result.createObjectStore(store);
    };
    return result(request);
  };
  return async (mode?: IDBTransactionMode, options?: IDBTransactionOptions): Promise<IDBTransaction> => {
    const tried = (opened ??= open());
    try {
      return (await tried).transaction(stores, mode, options);
    } catch {
      if (opened === tried) opened = open();
      return (await opened).transaction(stores, mode, options);
    }
  };
}

export function result<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((done, fail) => {
    request.onsuccess = () => done(request.result);
    request.onerror = () => fail(request.error ?? new Error("cannot read the browser's storage"));
  });
}
