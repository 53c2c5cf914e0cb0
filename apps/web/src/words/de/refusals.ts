export default {
  'Incorrect username or password.': 'Der Name oder das Passwort stimmt nicht.',
  'Your current password is incorrect.': 'Das bisherige Passwort stimmt nicht.',
  'Passwords must be at least {least} characters.': 'Ein Passwort hat mindestens {least} Zeichen.',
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
  'This link has reached its download limit. Contact the sender.':
    'Das wurde so oft heruntergeladen, wie es erlaubt war. Lass dir einen neuen Link schicken.',
  '{name} already exists. Choose another name.': '{name} gibt es schon. Wähle einen anderen Namen.',
  '{name} does not exist or has been removed.': '{name} gibt es nicht oder nicht mehr.',

  'You are signed out. Sign in again.': 'Du bist abgemeldet. Melde dich wieder an.',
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
  'Too many items for one archive. Select fewer, or download the whole folder.':
    'Das ist zu viel für ein Archiv. Lade den ganzen Ordner herunter oder weniger auf einmal.',
};
