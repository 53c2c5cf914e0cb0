/** Dropped or picked items: files with their folder paths, and empty folders. */
export interface Picked {
  files: { names: string[]; file: File }[];
  folders: string[][];
}

/** Reads dropped items. Must be called during the drop event, after which the browser discards them. */
export function pickDropped(data: DataTransfer): Promise<Picked> {
  const items = Array.from(data.items).filter((item) => item.kind === 'file');
  const entries = items.map((item) => item.webkitGetAsEntry() ?? item.getAsFile());
  return gather(entries.filter((entry) => entry !== null));
}

async function gather(entries: (FileSystemEntry | File)[]): Promise<Picked> {
  const files = entries.filter((entry) => entry instanceof File);
  const others = entries.filter((entry): entry is FileSystemEntry => !(entry instanceof File));
  const walked = await Promise.all(others.map((entry) => walk(entry, [])));
  return merge([pickChosen(files), ...walked]);
}

/** Reads a folder's entries in parallel; sequentially, a thousand files take seconds. */
async function walk(entry: FileSystemEntry, parents: string[]): Promise<Picked> {
  const names = [...parents, entry.name];
  if (entry.isFile) {
    const file = await new Promise<File>((done, fail) => (entry as FileSystemFileEntry).file(done, fail));
    return { files: [{ names, file }], folders: [] };
  }
  const entries = await readAll((entry as FileSystemDirectoryEntry).createReader());
  if (entries.length === 0) return { files: [], folders: [names] };
  return merge(await Promise.all(entries.map((child) => walk(child, names))));
}

export function merge(picked: Picked[]): Picked {
  return {
    files: picked.flatMap(({ files }) => files),
    folders: picked.flatMap(({ folders }) => folders),
  };
}

/** Reads all entries. Browsers return them a hundred at a time, followed by an empty batch. */
async function readAll(reader: FileSystemDirectoryReader): Promise<FileSystemEntry[]> {
  const all: FileSystemEntry[] = [];
  for (;;) {
    const batch = await new Promise<FileSystemEntry[]>((done, fail) => reader.readEntries(done, fail));
    if (batch.length === 0) return all;
    all.push(...batch);
  }
}

/** Converts a file picker's result. A folder arrives as the paths of its files. */
export function pickChosen(files: Iterable<File>): Picked {
  const names = (file: File) =>
    file.webkitRelativePath === '' ? [file.name] : file.webkitRelativePath.split('/');
  return { files: Array.from(files, (file) => ({ names: names(file), file })), folders: [] };
}
