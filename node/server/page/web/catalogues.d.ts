// The node writes `catalogues.js` from its languages: see `src/files.rs`. English is first. A town's files follow the built-in ones, and a region's those of its parent.
declare const CATALOGUES: { tag: string; name: string; isLocal: boolean; files: string[] }[];
export default CATALOGUES;
