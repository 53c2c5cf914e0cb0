export default {
  'This folder has moved to another owner. Look for it under “Shared”.':
    'Dieser Ordner gehört jetzt jemand anderem. Such ihn bei den Freigaben.',
  'This folder was deleted. Ask its owner to restore it.':
    'Dieser Ordner wurde gelöscht. Wer ihn geteilt hat, kann ihn wiederherstellen.',
  'What this link led to was deleted. Ask the sender.':
    'Das Ziel dieses Links wurde gelöscht. Frag die Person, die ihn geschickt hat.',
  'Nothing here can be deleted forever while it is on hold.':
    'Solange die Löschsperre gilt, lässt sich hier nichts endgültig löschen.',
  '{path} was deleted in a closed folder. Restore it into that folder, or into a closed one with no other member.':
    '{path} wurde in einem geschlossenen Ordner gelöscht. Stelle es dort wieder her oder in einem geschlossenen Ordner ohne weitere Mitglieder.',
  'This cannot be restored there. Restore it to another folder, then move it.':
    'Dorthin lässt sich das nicht wiederherstellen. Wähle einen anderen Ordner und verschiebe es danach.',
  'Incorrect username or password.': 'Der Name oder das Passwort stimmt nicht.',
  'Your current password is incorrect.': 'Das bisherige Passwort stimmt nicht.',
  'This is the temporary password. Choose one of your own.':
    'Das ist das vorläufige Passwort. Wähle ein eigenes.',
  'Passwords must be at least {least} characters.': 'Das Passwort muss mindestens {least} Zeichen lang sein.',
  'Too many attempts. Try again in {seconds} s.': 'Zu viele Versuche. In {seconds} s geht es weiter.',
  'Too many attempts. Try again in a minute.': 'Zu viele Versuche. In einer Minute geht es weiter.',
  'This account is disabled. Contact an administrator.':
    'Dieses Konto ist gesperrt. Wende dich an die Verwaltung.',
  'Incorrect code. Check your authenticator app and the time on your device.':
    'Dieser Code stimmt nicht. Sieh noch einmal in der Authenticator-App nach und prüfe die Uhrzeit.',
  'This code has already been used. Wait for the next one.':
    'Dieser Code wurde schon benutzt. Warte auf den nächsten.',
  'This name is taken or was used before. Choose another.':
    'Diesen Namen hat oder hatte schon jemand, und kein Name wird zweimal vergeben. Wähle einen anderen.',
  'Names must start with a letter or digit and contain only lowercase letters, digits and - _ . @ +.':
    'Ein Name hat nur Kleinbuchstaben, Ziffern und - _ . @ + und beginnt mit einem Buchstaben oder einer Ziffer.',
  'No one with this name was found. Check the spelling.':
    'So heißt hier niemand. Prüfe, ob der Name richtig geschrieben ist.',
  'This link requires a password.': 'Dieser Link verlangt ein Passwort.',
  'This link has expired. Ask the sender for a new one.':
    'Dieser Link gilt nicht mehr. Lass dir einen neuen schicken.',
  'This link is paused. Ask the sender to resume it.':
    'Dieser Link ist pausiert. Bitte die Person, die ihn geschickt hat, ihn wieder zu aktivieren.',
  'This link has reached its download limit. Contact the sender.':
    'Dieser Link hat sein Download-Limit erreicht. Lass dir einen neuen schicken.',
  '{path} already exists. Choose another name.': '{path} gibt es schon. Wähle einen anderen Namen.',
  '{path} does not exist or has been removed.': '{path} gibt es nicht oder nicht mehr.',

  'You are signed out. Sign in again.': 'Du bist abgemeldet. Melde dich wieder an.',
  'This person has not confirmed their email address yet.':
    'Diese Person hat ihre E-Mail-Adresse noch nicht bestätigt.',
  'This link has expired. Create a new one.': 'Dieser Link gilt nicht mehr. Erstelle einen neuen.',
  'There is no room for this. Tell the person who sent you the link.':
    'Dafür ist kein Platz. Sag der Person Bescheid, die dir den Link geschickt hat.',
  'This link does not allow that. Ask the sender.':
    'Das erlaubt dieser Link nicht. Frag die Person, die ihn geschickt hat.',
  'You already have access to this file.': 'Du hast schon Zugriff auf diese Datei.',
  'This address belongs to another account. Enter a different one.':
    'Diese Adresse gehört zu einem anderen Konto. Gib eine andere ein.',
  'Incorrect password.': 'Dieses Passwort stimmt nicht.',
  'This account also requires a verification code.': 'Dieses Konto verlangt zusätzlich einen Code.',
  'You do not have permission to do that. Ask the folder owner or an administrator.':
    'Das darfst du nicht. Frage, wem der Ordner gehört, oder wende dich an die Verwaltung.',
  'This item does not exist or has been removed.': 'Das gibt es nicht oder nicht mehr.',
  'This name is already in use. Choose another.': 'Etwas anderes heißt schon so. Wähle einen anderen Namen.',
  'This conflicts with the current state. Check for changes and try again.':
    'Das passt nicht zum jetzigen Stand. Sieh noch einmal nach und versuche es dann erneut.',
  'Someone else has changed this in the meantime. Review the latest version.':
    'Jemand anders hat das inzwischen geändert. Sieh es dir noch einmal an.',
  'The server could not process this request. Check what you entered.':
    'So kann der Server das nicht ausführen. Prüfe deine Eingaben.',
  'This request is too large or has too many items.': 'Das ist zu groß oder zu viel auf einmal.',
  'Not enough storage. Free up space or ask an administrator for more.':
    'Es ist kein Platz mehr frei. Entferne etwas oder lass dir von der Verwaltung mehr geben.',
  'The server is busy. Try again in a moment.':
    'Der Server ist gerade ausgelastet. Versuche es gleich noch einmal.',
  'The server is temporarily unavailable. Try again soon.':
    'Das geht im Augenblick nicht. Versuche es bald noch einmal.',
  'Something went wrong on the server. Try again, or tell an administrator.':
    'Auf dem Server ist etwas schiefgegangen. Versuche es noch einmal oder sage der Verwaltung Bescheid.',
  'The server returned an empty response.': 'Die Antwort des Servers ist leer.',
  'Something else is now called {path}. Rename or move it first.':
    'Inzwischen heißt ein anderes Element {path}. Benenne es zuerst um oder verschiebe es.',
  '{path} is a folder. Choose another name.': '{path} ist ein Ordner. Wähle einen anderen Namen.',
  '{path} is a file, not a folder.': '{path} ist eine Datei, kein Ordner.',
  'A folder cannot be put inside itself.': 'Ein Ordner kann nicht in sich selbst abgelegt werden.',
  'This name is too long. Choose a shorter one.': 'Dieser Name ist zu lang. Wähle einen kürzeren.',
  'This name is not allowed. Choose another.': 'Dieser Name ist nicht erlaubt. Wähle einen anderen.',
  'This password is too long. Choose a shorter one.': 'Dieses Passwort ist zu lang. Wähle ein kürzeres.',
  'No one called {who} was found. Check the spelling.': '{who} wurde nicht gefunden. Prüfe die Schreibweise.',
  'This link is incomplete. Copy the whole address.':
    'Dieser Link ist unvollständig. Kopiere die ganze Adresse.',
  'You do not have access to this folder. Ask its owner for access.':
    'Du hast keinen Zugriff auf diesen Ordner. Bitte die Person, der er gehört, um Zugriff.',
  'Only administrators can invite people. Ask one to create the account.':
    'Nur die Verwaltung kann Personen einladen. Bitte sie, das Konto anzulegen.',
  'This is not a valid email address.': 'Das ist keine gültige E-Mail-Adresse.',
  'The server does not recognise this address as its own. Behind a proxy, an administrator must set web.address.':
    'Der Server erkennt diese Adresse nicht als seine eigene. Hinter einem Proxy muss die Verwaltung web.address setzen.',
  'The quota leaves {free_size}, and this needs {needed_size}. Free up space or ask an administrator for more.':
    'Es sind noch {free_size} frei, benötigt werden {needed_size}. Schaffe Platz oder bitte die Verwaltung um mehr Speicher.',
  'A group cannot contain itself.': 'Eine Gruppe kann sich nicht selbst enthalten.',
  'This account was permanently deleted. Create a new one.':
    'Dieses Konto wurde endgültig gelöscht. Lege ein neues an.',
  'You have too many links. Remove some under “My links”.':
    'Du hast zu viele Links. Entferne einige unter „Meine Links“.',
  'You have too many devices, keys and tokens. Remove some under “Account”.':
    'Du hast zu viele Geräte, Schlüssel und Token. Entferne einige unter „Konto“.',
  'Too many people have access. Share with a group instead.':
    'Zu viele Personen haben Zugriff. Teile den Ordner stattdessen mit einer Gruppe.',
  'Too many versions are kept forever. Release one first.':
    'Zu viele Versionen werden dauerhaft aufbewahrt. Gib zuerst eine frei.',
  'A storage limit prevents sharing this folder. Ask an administrator.':
    'Wegen einer Speichergrenze lässt sich dieser Ordner nicht teilen. Wende dich an die Verwaltung.',
  'The server sent an unexpected response. Reload the page.':
    'Der Server hat unerwartet geantwortet. Lade die Seite neu.',
  'The history does not go back that far. Choose a later time.':
    'So weit reicht der Verlauf nicht zurück. Wähle einen späteren Zeitpunkt.',
  'This time is in the future. Choose an earlier one.':
    'Dieser Zeitpunkt liegt in der Zukunft. Wähle einen früheren.',
  'Too much has changed since then. Choose a later time, or ask an administrator.':
    'Seitdem hat sich zu viel geändert. Wähle einen späteren Zeitpunkt, oder frag die Verwaltung.',
  'Another rewind is running. Wait until it has finished.':
    'Hier wird gerade schon zurückgespult. Warte, bis das fertig ist.',
  'This alarm is about this browser. Dismiss it on another device.':
    'Dieser Alarm betrifft diesen Browser. Schließe ihn auf einem anderen Gerät.',
  '{who} has locked this. Ask them to unlock it.': '{who} hat dies gesperrt und kann es wieder entsperren.',
  '{who} has this open in a program. Wait until they close it.':
    '{who} hat dies in einem Programm geöffnet. Warte, bis es geschlossen ist.',
  'Somebody has locked this. Try again later.': 'Jemand hat dies gesperrt. Versuch es später noch einmal.',
  'This would remove the last administrator. Appoint another one first.':
    'Danach gäbe es niemanden mehr in der Verwaltung. Ernenne zuerst eine weitere Person.',
  'You cannot do this to your own account. Ask another administrator.':
    'Mit deinem eigenen Konto geht das nicht. Bitte jemand anderen aus der Verwaltung.',
  '{who} cannot take over. Choose a member who can sign in.':
    '{who} kann nicht übernehmen. Wähle ein Mitglied, das sich anmelden kann.',
  'This account cannot be erased while its data is held. Lift the hold, or wait until its retention ends.':
    'Dieses Konto kann nicht getilgt werden, solange seine Daten aufbewahrt werden müssen. Hebe die Sperre auf oder warte das Ende der Frist ab.',
  'Somebody else signs in with this name. Choose another.':
    'Mit diesem Namen meldet sich schon jemand an. Wähle einen anderen.',
  'This comes from your directory. Change it there.': 'Das kommt aus deinem Verzeichnis. Ändere es dort.',
  'The team folder was created, but not everybody could be added. Open it and check its members.':
    'Der Teamordner wurde erstellt, aber nicht alle konnten hinzugefügt werden. Öffne ihn und prüfe seine Mitglieder.',
  'This account has no confirmed email address. Add or confirm one first.':
    'Dieses Konto hat keine bestätigte E-Mail-Adresse. Trage zuerst eine ein oder bestätige sie.',
  'Somebody else has changed the rules meanwhile. Close this to see them, and make your change again.':
    'Jemand anderes hat die Regeln inzwischen geändert. Schließe dieses Fenster, um sie zu sehen, und wiederhole deine Änderung.',
  'Single sign-on is not set up, so nobody could sign in. Set it up first.':
    'Single Sign-on ist nicht eingerichtet, also könnte sich niemand anmelden. Richte es zuerst ein.',
  'This would lock out every administrator. Let one of them use single sign-on first, or exempt their group.':
    'Das würde die ganze Verwaltung aussperren. Lass zuerst jemanden daraus Single Sign-on nutzen, oder nimm ihre Gruppe aus.',
  'This list has more than {most} people. Split it, or import it with the command line.':
    'Diese Liste hat mehr als {most} Personen. Teile sie auf oder importiere sie über die Kommandozeile.',
  'This would disable so many people that nothing was changed. If that is right, allow removals under “Directory”.':
    'Das würde so viele Personen deaktivieren, dass nichts geändert wurde. Wenn es stimmt, erlaube Deaktivierungen unter „Verzeichnis“.',
  'This server cannot send a daily email. Ask an administrator.':
    'Dieser Server kann keine tägliche E-Mail senden. Frage die Verwaltung.',
  'Your organisation does not allow you to make public links. Share with people instead.':
    'Deine Organisation erlaubt dir keine öffentlichen Links. Teile stattdessen mit Personen.',
  'Your organisation requires a password for public links. Set one.':
    'Deine Organisation verlangt für öffentliche Links ein Passwort. Lege eines fest.',
  'Your organisation limits how many days a public link lasts: {days}. Choose an earlier end, or make a new link.':
    'Deine Organisation begrenzt, wie viele Tage ein öffentlicher Link gilt: {days}. Wähle ein früheres Ende oder erstelle einen neuen Link.',
  'Your organisation does not allow you to invite guests. Ask an administrator.':
    'Deine Organisation erlaubt dir nicht, Gäste einzuladen. Frage die Verwaltung.',
  'Your organisation allows only single sign-on. Choose “Sign in with your organisation”.':
    'Deine Organisation erlaubt nur Single Sign-on. Melde dich über deine Organisation an.',
  'Your organisation requires two-factor authentication. Set it up first.':
    'Deine Organisation verlangt die Anmeldung mit Codes. Richte sie zuerst ein.',
  'Your organisation requires two-factor authentication, so it stays on.':
    'Deine Organisation verlangt die Anmeldung mit Codes, daher bleibt sie eingeschaltet.',
  '{path} has changes that are not in the file yet. Wait until the typing has stopped, or free up space.':
    '{path} hat Änderungen, die noch nicht in der Datei sind. Warte, bis niemand mehr tippt, oder schaffe Platz.',
  'You have no access to {path}. Ask its owner to do that.':
    'Auf {path} hast du keinen Zugriff. Bitte die Person darum, der der Ordner gehört.',
  'This is under a legal hold. It cannot be deleted forever until an administrator lifts the hold.':
    'Hierfür gilt eine rechtliche Sperre. Es lässt sich erst endgültig löschen, wenn die Verwaltung sie aufhebt.',
  'This cannot leave a folder that is under a legal hold. Copy it instead.':
    'Das kann einen Ordner mit rechtlicher Sperre nicht verlassen. Kopiere es stattdessen.',
  'An alarm keeps this. Rewind the files, or dismiss the alarm.':
    'Ein Alarm bewahrt das auf. Spule die Dateien zurück oder schließe den Alarm.',
  '{who} has {free_size} left, and these files need {needed_size}. Nothing was changed. Raise the storage limit, or choose another successor.':
    '{who} hat noch {free_size} frei, und diese Dateien brauchen {needed_size}. Es wurde nichts geändert. Erhöhe die Speichergrenze oder wähle jemand anderen.',
  '{who} is disabled, but the hand-over has stopped: {why}. Some files may have moved already. Repeat it to finish.':
    '{who} ist deaktiviert, aber die Übergabe wurde abgebrochen: {why}. Manche Dateien sind vielleicht schon verschoben. Wiederhole sie, um sie abzuschließen.',
  'Your organisation now requires two-factor authentication. Sign in again to set it up.':
    'Deine Organisation verlangt jetzt die Anmeldung mit Codes. Melde dich wieder an, um sie einzurichten.',
  'Old versions and the trash have reached their limit. Delete some forever, and ask an administrator to release them or to raise the storage limit.':
    'Alte Versionen und der Papierkorb haben ihre Grenze erreicht. Lösche einiges endgültig und bitte die Verwaltung, es freizugeben oder die Speichergrenze zu erhöhen.',
  'The team folder was renamed, but some members still have the former name. They can rename it themselves.':
    'Der Teamordner wurde umbenannt, aber einige Mitglieder haben noch den bisherigen Namen. Sie können ihn selbst umbenennen.',
  'Too many uploads were begun and not finished. Try again tomorrow, or ask an administrator to raise the storage limit.':
    'Zu viele Uploads wurden begonnen und nicht beendet. Versuche es morgen erneut oder bitte die Verwaltung, die Speichergrenze zu erhöhen.',
  'There are too many files, folders, versions and comments for the storage limit. Delete some forever, and ask an administrator to release them or to raise the limit.':
    'Es gibt zu viele Dateien, Ordner, Versionen und Kommentare für die Speichergrenze. Lösche einiges endgültig und bitte die Verwaltung, es freizugeben oder die Grenze zu erhöhen.',
  'The storage limit does not allow so many changes at once. Choose fewer items.':
    'Die Speichergrenze erlaubt nicht so viele Änderungen auf einmal. Wähle weniger Elemente.',
  '{path} was only partly copied. Delete that copy before you try again. {cause}':
    '{path} wurde nur teilweise kopiert. Lösche diese Kopie, bevor du es noch einmal versuchst. {cause}',
  'The copy lacks the folders that are closed to you, such as {path}. The rest was copied.':
    'In der Kopie fehlen die Ordner, die für dich geschlossen sind, etwa {path}. Der Rest wurde kopiert.',
  'The move was interrupted, and may have left a copy in the target folder. {cause}':
    'Das Verschieben wurde unterbrochen und hat vielleicht eine Kopie im Zielordner hinterlassen. {cause}',
  'It was moved, but not all of its links and members followed. Check who has access.':
    'Es wurde verschoben, aber nicht alle Links und Mitglieder sind gefolgt. Prüfe, wer Zugriff hat.',
  '{path} was only partly restored. Look for the rest in the trash. {cause}':
    '{path} wurde nur teilweise wiederhergestellt. Suche den Rest im Papierkorb. {cause}',
  'The rewind has begun, but not in {path}. {cause}':
    'Das Zurückspulen hat begonnen, aber nicht in {path}. {cause}',
  'The mail server has refused this email. Check the address, or ask an administrator.':
    'Der Mailserver hat diese E-Mail abgelehnt. Prüfe die Adresse oder frage die Verwaltung.',
};
