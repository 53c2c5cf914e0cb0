export default {
  'About a passage from before you had access': 'Zu einer Textstelle aus der Zeit vor deinem Zugriff',
  Comments: 'Kommentare',
  'No comments yet': 'Noch keine Kommentare',
  'Write a comment. Type @ to mention someone.': 'Schreib einen Kommentar. Mit @ erwähnst du jemanden.',
  'Comment on the selection': 'Auswahl kommentieren',
  Post: 'Senden',
  Reply: 'Antworten',
  Resolved: 'Erledigt',
  Reopen: 'Wieder öffnen',
  'Mark as resolved': 'Als erledigt markieren',
  edited: 'bearbeitet',
  'Edit comment': 'Kommentar bearbeiten',
  'Delete comment': 'Kommentar löschen',
  'This cannot be undone. A thread goes with its first comment.':
    'Das lässt sich nicht rückgängig machen. Mit dem ersten Kommentar verschwinden auch die Antworten.',
  'Not notified: {names}. Share the file with them first.':
    'Nicht benachrichtigt: {names}. Teile zuerst die Datei mit ihnen.',
  '{who} mentioned you in a comment': '{who} hat dich in einem Kommentar erwähnt',
  'Two changes to this file could not be merged. The other version is kept.':
    'Zwei Änderungen an dieser Datei ließen sich nicht zusammenführen. Die andere Version bleibt erhalten.',
  'Your changes could not be merged. They are kept until the owner decides.':
    'Deine Änderungen ließen sich nicht zusammenführen. Sie bleiben erhalten, bis der Eigentümer entscheidet.',
  'Download your text': 'Deinen Text herunterladen',
  'Compare them': 'Vergleichen',
  'Saving…': 'Wird gespeichert …',
  'Reading view': 'Leseansicht',
  'Also here: {names}': 'Auch hier: {names}',
  Formatting: 'Formatierung',
  Heading: 'Überschrift',
  Bold: 'Fett',
  Italic: 'Kursiv',
  'Bulleted list': 'Aufzählung',
  'Numbered list': 'Nummerierte Liste',
  'Task list': 'Aufgabenliste',
  Quotation: 'Zitat',
  'Insert link': 'Link einfügen',
  'Insert table': 'Tabelle einfügen',
  'Insert image': 'Bild einfügen',
  'Undo typing': 'Eingabe rückgängig machen',
  'Redo typing': 'Eingabe wiederherstellen',
  '{name} was stored beside the file, but not added to the text.':
    '{name} liegt jetzt neben der Datei, wurde aber nicht in den Text eingefügt.',
  'Nothing was added: at most {size} can wait to be saved. Add less at a time.':
    'Nichts eingefügt: Höchstens {size} können auf das Speichern warten. Füge weniger auf einmal ein.',
  'Nothing was added: the text would be too long to edit here. Put it in another file.':
    'Nichts eingefügt: Der Text wäre zu lang, um ihn hier zu bearbeiten. Nimm eine weitere Datei.',
  'Your changes have not reached the server, and this browser cannot keep them. Leave this tab open.':
    'Deine Änderungen sind nicht beim Server, und dieser Browser kann sie nicht aufbewahren. Lass diesen Tab offen.',
  'Your changes have not reached the server yet. This browser keeps them and sends them when it can.':
    'Deine Änderungen sind noch nicht beim Server. Dieser Browser bewahrt sie auf und sendet sie, sobald es geht.',
  'The changes are kept, but the file has no room for them. Free up space or ask the owner to.':
    'Die Änderungen bleiben erhalten, aber für die Datei fehlt der Platz. Gib Speicherplatz frei oder bitte den Eigentümer darum.',
  'The changes are kept, and will be written to the file as soon as possible.':
    'Die Änderungen bleiben erhalten und werden so bald wie möglich in die Datei geschrieben.',
  'Your offline changes to {name} were saved.': 'Deine Offline-Änderungen an {name} wurden gespeichert.',
  '{name} was changed in the meantime. Your version is kept under “Conflicts”.':
    '{name} wurde inzwischen geändert. Deine Fassung liegt unter „Konflikte“.',
  'Live editing is unavailable; a proxy may be blocking it. Choose “Edit” to change this file alone.':
    'Gemeinsames Bearbeiten ist nicht verfügbar; vielleicht blockiert es ein Proxy. Wähle „Bearbeiten“, um die Datei allein zu ändern.',
  'Another file has replaced this one': 'Eine andere Datei hat diese ersetzt',
  'The one that you had open is in the trash, with all saved changes.':
    'Die geöffnete liegt mit allen gespeicherten Änderungen im Papierkorb.',
  'Open the new file': 'Neue Datei öffnen',
  'This file is too large to edit here. Download it to edit it.':
    'Diese Datei ist zu groß, um sie hier zu bearbeiten. Lade sie dafür herunter.',
  'This file is not plain text, so it cannot be edited here.':
    'Diese Datei ist kein reiner Text und lässt sich hier nicht bearbeiten.',
  'You can no longer edit this file. Ask its owner for access.':
    'Du darfst diese Datei nicht mehr bearbeiten. Bitte den Eigentümer um Zugriff.',
  'This was deleted, or is no longer shared with you.':
    'Das wurde gelöscht oder ist nicht mehr mit dir geteilt.',
  'The server could not read your changes.': 'Der Server konnte deine Änderungen nicht lesen.',
  'Your last changes to {name} were not saved': 'Deine letzten Änderungen an {name} wurden nicht gespeichert',
  'Your text, to copy': 'Dein Text, zum Kopieren',
  'You are still signed in': 'Du bist noch angemeldet',
  'Waiting for your changes to {files} to reach the server. If an upload has stopped, cancel and see what it needs.':
    'Deine Änderungen ({files}) sind noch nicht beim Server. Steht ein Upload still, brich hier ab und sieh nach, was ihm fehlt.',
  'Your draft of {name} is only in this browser.': 'Deinen Entwurf von {name} gibt es nur in diesem Browser.',
  'You have typed a comment and not posted it.': 'Du hast einen Kommentar geschrieben, aber nicht gesendet.',
  'Then you will be signed out.': 'Sobald alles dort ist, wirst du abgemeldet.',
  'Discard and sign out': 'Verwerfen und abmelden',
  'A commented passage is no longer in the text: {quotes}':
    'Eine kommentierte Stelle steht nicht mehr im Text: {quotes}',
  'Commented passages are no longer in the text: {quotes}':
    'Kommentierte Stellen stehen nicht mehr im Text: {quotes}',
  'Somebody else has changed the same text meanwhile. Your version is below, and the owner has it too.':
    'Jemand hat inzwischen dieselbe Stelle geändert. Deine Fassung steht unten, und der Eigentümer hat sie auch.',
  Outline: 'Gliederung',
  'No headings yet': 'Noch keine Überschriften',
  '{name} does not fit into the text, and was stored beside it. Move or share the two together.':
    '{name} passt nicht in den Text und liegt nun daneben. Beide müssen zusammen verschoben oder geteilt werden.',
  'This picture does not fit into the text. Choose a smaller one.':
    'Dieses Bild passt nicht in den Text. Wähle ein kleineres.',
};
